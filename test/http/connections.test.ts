import { once } from 'node:events';
import { createServer as createHttpServer, request as httpRequest } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { HttpClient, type HttpClientOptions } from '../../src/http/client.ts';
import { readFixture } from '../support/fixtures.ts';

const signal = new AbortController().signal;

async function listen(server: Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

function clientWith(options: HttpClientOptions): HttpClient {
  const client = new HttpClient(options);
  onTestFinished(() => client[Symbol.asyncDispose]());
  return client;
}

/** Answers the first request of each connection, and breaks it when the next one arrives. */
async function startForgetful(): Promise<{ readonly url: string; readonly seen: string[] }> {
  const seen: string[] = [];
  const server = createServer((socket) => {
    let answered = 0;
    socket.on('error', () => undefined);
    socket.on('data', (data) => {
      seen.push(data.toString('latin1').split(' ')[0] ?? '');
      if (answered++ > 0) socket.resetAndDestroy();
      else socket.write('HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok');
    });
  });
  return { url: `http://127.0.0.1:${await listen(server)}/`, seen };
}

test('only a GET is repeated when the server has just closed the connection', async () => {
  const server = await startForgetful();
  const client = clientWith({ connectionsPerHostMax: 1 });
  const ask = (method: 'GET' | 'POST') => client.request({ method, url: server.url, timeoutMs: 60_000 }, signal);
  expect([(await ask('GET')).text, (await ask('GET')).text]).toEqual(['ok', 'ok']);
  expect(server.seen).toEqual(['GET', 'GET', 'GET']);
  await expect(ask('POST')).rejects.toMatchObject({ reason: 'Unreachable' });
  expect(server.seen).toEqual(['GET', 'GET', 'GET', 'POST']);
});

test('reads survive the loss of every idle connection, while others are being opened', async () => {
  const servers = [await startForgetful(), await startForgetful()];
  const client = clientWith({});
  for (const count of [4, 8, 1, 8]) {
    const urls = servers.flatMap(({ url }) => Array.from({ length: count }, () => url));
    const reads = urls.map((url) => client.request({ method: 'GET', url, timeoutMs: 60_000 }, signal));
    expect((await Promise.all(reads)).map(({ text }) => text)).toEqual(urls.map(() => 'ok'));
  }
});

test('a GET on a new connection that breaks is not repeated', async () => {
  let connections = 0;
  const server = createServer((socket) => {
    connections++;
    socket.on('error', () => undefined).once('data', () => socket.resetAndDestroy());
  });
  const url = `http://127.0.0.1:${await listen(server)}/`;
  const asking = clientWith({}).request({ method: 'GET', url, timeoutMs: 60_000 }, signal);
  await expect(asking).rejects.toMatchObject({ reason: 'Unreachable' });
  expect(connections).toBe(1);
});

/** A proxy that passes on plain requests and opens tunnels. All names lead to this machine. */
async function startProxy(): Promise<{ readonly url: URL; readonly seen: string[] }> {
  const seen: string[] = [];
  const proxy = createHttpServer((request, response) => {
    seen.push(`${request.method} ${request.url} ${request.headers['proxy-authorization'] ?? ''}`.trim());
    const { port, pathname } = new URL(request.url ?? '');
    httpRequest({ host: '127.0.0.1', port, path: pathname, method: request.method }, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.pipe(response);
    }).end();
  });
  proxy.on('connect', (request, socket) => {
    seen.push(`CONNECT ${request.url}`);
    const upstream = connect(Number(request.url?.split(':')[1]), '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      socket.pipe(upstream).pipe(socket);
    });
    for (const end of [socket, upstream]) end.on('error', () => undefined);
  });
  return { url: new URL(`http://u:p@127.0.0.1:${await listen(proxy)}`), seen };
}

test('a proxy reads plain requests, and tunnels those over TLS', async () => {
  const proxy = await startProxy();
  const plain = await listen(createHttpServer((_request, response) => void response.end('plain')));
  const tls = { cert: readFixture('tls', 'kubernetes.test.crt'), key: readFixture('tls', 'kubernetes.test.key') };
  const secure = await listen(createHttpsServer(tls, (_request, response) => void response.end('secure')));
  const client = clientWith({ proxy: proxy.url, ca: tls.cert.toString(), serverName: 'kubernetes.test' });
  const ask = (url: string) => client.request({ method: 'GET', url, timeoutMs: 60_000 }, signal);
  expect((await ask(`http://api.test:${plain}/a`)).text).toBe('plain');
  expect((await ask(`https://api.test:${secure}/b`)).text).toBe('secure');
  const stream = await client.stream({ method: 'GET', url: `http://api.test:${plain}/c`, timeoutMs: 60_000 }, signal);
  stream.body.destroy();
  expect(proxy.seen).toEqual([
    `GET http://api.test:${plain}/a Basic ${Buffer.from('u:p').toString('base64')}`,
    `CONNECT api.test:${secure}`,
    `GET http://api.test:${plain}/c Basic ${Buffer.from('u:p').toString('base64')}`,
  ]);
  // Without the authority the server is not trusted through a proxy either.
  const strict = clientWith({ proxy: proxy.url, serverName: 'kubernetes.test' });
  const asking = strict.request({ method: 'GET', url: `https://api.test:${secure}/`, timeoutMs: 60_000 }, signal);
  await expect(asking).rejects.toMatchObject({ reason: 'Unreachable' });
});

test.each(['directly', 'through a proxy'])('a server that prefers HTTP/2 is asked in HTTP/1.1, %s', async (way) => {
  const tls = { cert: readFixture('tls', 'kubernetes.test.crt'), key: readFixture('tls', 'kubernetes.test.key') };
  const server = createSecureServer({ ...tls, allowHTTP1: true }, (asked, response) => response.end(asked.httpVersion));
  const request = { method: 'GET', url: `https://127.0.0.1:${await listen(server)}/`, timeoutMs: 60_000 } as const;
  const proxy = way === 'directly' ? {} : { proxy: (await startProxy()).url };
  const client = clientWith({ ...proxy, ca: tls.cert.toString(), serverName: 'kubernetes.test' });
  expect((await client.request(request, signal)).text).toBe('1.1');
  const download = await client.download(request, signal);
  expect(await text(download.body)).toBe('1.1');
});

test('large responses are bounded together, and free their share when they end', async () => {
  const body = Buffer.alloc(25 * 1024 * 1024);
  const port = await listen(
    createHttpServer(({ url }, response) => {
      if (url === '/whole') response.end(body);
      else response.write(body);
    }),
  );
  const [client, stop] = [clientWith({}), new AbortController()];
  const read = (path: string, until: AbortSignal) =>
    client.request({ method: 'GET', url: `http://127.0.0.1:${port}${path}`, timeoutMs: 120_000 }, until);
  await expect(Promise.all([1, 2, 3, 4].map(() => read('/endless', stop.signal)))).rejects.toThrow('bytes together');
  stop.abort();
  expect((await read('/whole', signal)).text.length).toBe(body.length);
});
