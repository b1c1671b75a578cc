import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { describeError } from '../../../src/base/failure.ts';
import { lsn } from '../../../src/domain/lsn.ts';
import { HttpClient } from '../../../src/http/client.ts';
import { WalClient } from '../../../src/safekeeper/http-api/wal-client.ts';
import { readFixture } from '../../support/fixtures.ts';
import { never, timelineId } from '../../support/transfer/harness.ts';

const pem = (name: string) => readFixture('tls', name).toString();
const refusal = (text: string) => `E\0\0\0${String.fromCodePoint(text.length + 7)}M${text}\0\0`;

test.each([
  ['https', 'S', 'authority.crt', /greeted over TLS/],
  ['http', 'S', 'authority.crt', /greeted over TLS/],
  ['https', 'S', 'other-authority.crt', /certificate/],
  ['https', 'N', 'authority.crt', /does not offer TLS/],
])(
  'the WAL port of an %s peer that answers %s to a request for TLS, trusting %s',
  async (scheme, answer, ca, expected) => {
    await using server = createServer((socket) => {
      socket
        .on('error', () => undefined)
        .once('data', (first: Buffer) => {
          if (first.toString('hex') !== '0000000804d2162f') return void socket.end(refusal('must connect with TLS'));
          socket.write(answer);
          const secure = new TLSSocket(socket, {
            isServer: true,
            cert: pem('safekeeper.crt'),
            key: pem('safekeeper.key'),
          });
          secure.on('error', () => socket.destroy()).once('data', () => secure.end(refusal('greeted over TLS')));
        });
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    await using http = new HttpClient({ ca: pem(ca) });
    const url = `${scheme}://127.0.0.1:${port}`;
    const client = new WalClient({ http, url });
    const request = {
      timeline: timelineId('1'.repeat(32), '2'.repeat(32)),
      from: lsn(0n),
      term: undefined,
      clock: systemClock,
    };
    expect(await client.openWalStream(port, request, never).catch(describeError)).toMatch(expected);
  },
);

test('the WAL port is not contacted at a refused address', async () => {
  await using server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await using http = new HttpClient({ refuses: (address) => (address === 'localhost' ? undefined : 'is refused') });
  await expect(http.connectBeside(`http://127.0.0.1:${port}`, port, never)).rejects.toThrow('is refused');
  const byName = await http.connectBeside(`http://localhost:${port}`, port, never);
  await expect(byName?.reader.read()).rejects.toThrow('is refused');
});
