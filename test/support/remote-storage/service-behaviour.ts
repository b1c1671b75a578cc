import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import type { RemoteStorage } from '../../../src/remote-storage/remote-storage.ts';

export const FROM = 'tenant/timeline/segment_sk1.partial';
export const TO = 'tenant/timeline/segment_sk4.partial';
const never = new AbortController().signal;

interface ServiceUnderTest {
  /** Running while tests run. */
  readonly server: () => {
    put(name: string, content: Uint8Array): Promise<void>;
    get(name: string): Promise<Buffer | undefined>;
  };
  /** `prefix` is the part of the URL behind the bucket or container. */
  readonly open: (prefix?: string) => RemoteStorage;
}

/** Declares the tests that every storage service has to pass. */
export function testCopiesAndReads({ server, open }: ServiceUnderTest): void {
  test('copies an object on the server', async () => {
    await using storage = open();
    const content = randomBytes(3 * 1024 * 1024 + 7);
    await server().put(FROM, content);
    expect(await storage.exists(TO, never)).toBe(false);
    await storage.copy(FROM, TO, never);
    expect(await storage.exists(TO, never)).toBe(true);
    expect((await server().get(TO))?.equals(content)).toBe(true);
    expect((await server().get(FROM))?.equals(content)).toBe(true);
  });

  test('reads a part of an object, whatever bytes it has', async () => {
    await using storage = open();
    const content = randomBytes(2 * 1024 * 1024);
    await server().put(FROM, content);
    const read = async (position: number, sizeBytes: number) =>
      Buffer.from(await storage.read(FROM, position, sizeBytes, never));
    expect((await read(1_000, 1024 * 1024)).equals(content.subarray(1_000, 1_000 + 1024 * 1024))).toBe(true);
    expect((await read(content.length - 3, 10)).equals(content.subarray(-3))).toBe(true);
    expect(await read(content.length, 10)).toHaveLength(0);
    await expect(storage.read('nothing', 0, 1, never)).rejects.toMatchObject({ reason: 'RemoteObjectMissing' });
  });

  test('replaces an older copy', async () => {
    await using storage = open();
    await server().put('a', Buffer.from('new'));
    await server().put('b', Buffer.from('older and longer'));
    await storage.copy('a', 'b', never);
    expect((await server().get('b'))?.toString()).toBe('new');
  });

  test('puts a prefix before every key, whatever characters it has', async () => {
    await using storage = open('/eu west/100%25+ü/');
    await server().put(`eu west/100%+ü/${FROM}`, Buffer.from('content'));
    await storage.copy(FROM, TO, never);
    expect((await server().get(`eu west/100%+ü/${TO}`))?.toString()).toBe('content');
    expect(await storage.exists(TO, never)).toBe(true);
  });
}
