// An agent has no WAL service. This echoes what compute.mjs sends, and shows that connection in the agent's timeline statuses.
import { createServer, request } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';

const STATUS = /^\/v1\/tenant\/\w+\/timeline\/\w+$/;
let computes = 0;

createTcpServer((socket) => {
  computes++;
  socket.on('error', () => undefined).on('close', () => computes--);
  socket.pipe(socket);
}).listen(5454);

createServer((incoming, outgoing) => {
  const { method, url: path, headers } = incoming;
  const forwarded = request({ port: 7677, host: '127.0.0.1', method, path, headers }, async (response) => {
    if (method !== 'GET' || response.statusCode !== 200 || !STATUS.test(path) || computes === 0)
      return response.pipe(outgoing.writeHead(response.statusCode, response.headers));
    const streaming = '"walreceivers":[{"conn_id":1,"status":"Streaming"}]';
    outgoing.end((await text(response)).replace('"walreceivers":[]', streaming));
  });
  incoming.pipe(forwarded).on('error', () => outgoing.destroy());
}).listen(7676);
