import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import koffi from 'koffi';
import { expect, test } from 'vitest';
import { HttpClient } from '../../src/http/client.ts';
import { acknowledgeAtOnce, descriptorOf } from '../../src/http/quick-ack.ts';
import { readFixture } from '../support/fixtures.ts';

const pem = (name: string) => readFixture('tls', name).toString();

/** The value of TCP_QUICKACK, which requests and responses in turn would clear. */
function readQuickAck(socket: Socket): number | undefined {
  const getsockopt = koffi.load(null).func('int getsockopt(int, int, int, void *, void *)');
  const value = Int32Array.of(-1);
  getsockopt(descriptorOf(socket), 6, 12, value, Uint32Array.of(value.byteLength));
  return value[0];
}

test.runIf(process.platform === 'linux').each(['http', 'https'])(
  'a reused %s connection acknowledges the parts of a response at once',
  async (scheme) => {
    const pair = { cert: pem('safekeeper.crt'), key: pem('safekeeper.key') };
    await using server = scheme === 'http' ? createServer() : createTlsServer(pair);
    server.on('request', (_request, response) => response.write('o', () => response.end('k')));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const sockets: Socket[] = [];
    const onPooled = (socket: Socket) => {
      sockets.push(socket);
      acknowledgeAtOnce(socket);
    };
    await using http = new HttpClient({ ca: pem('authority.crt'), connectionsPerHostMax: 1, onPooled });
    for (let count = 0; count < 10; count++) {
      const response = await http.request({ method: 'GET', url, timeoutMs: 30_000 }, new AbortController().signal);
      expect(response.text).toBe('ok');
    }
    expect(sockets.map(readQuickAck)).toEqual([1]);
    expect(sockets.map((socket) => descriptorOf(socket.destroy()))).toEqual([undefined]);
  },
);
