import { Failure } from '../base/failure.ts';

/** The same chunks. Throws a Failure `BodyTooLarge` beyond `bytesMax`. */
export async function* boundedBody(body: AsyncIterable<Buffer>, bytesMax: number): AsyncGenerator<Buffer> {
  let sizeBytes = 0;
  for await (const chunk of body) {
    sizeBytes += chunk.length;
    if (sizeBytes > bytesMax) throw new Failure('BodyTooLarge', `the response is larger than ${bytesMax} bytes`);
    yield chunk;
  }
}
