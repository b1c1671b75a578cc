// Stands in for a compute and its psql: a line is acknowledged once a majority of the safekeepers has echoed it. Like Neon's
// walproposer it resolves a name for each attempt, once a second. It writes no WAL.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

/** neon.safekeeper_connect_timeout */
const TIMEOUT_MS = 10_000;
const members = process.argv[2].split(',').map((address) => ({ address, row: 0, socket: undefined }));
/** It goes on after the rows of an earlier compute. */
let row = Number(process.argv[3]);

async function stream(member) {
  const [host, port] = member.address.split(':');
  for (; ; await sleep(1_000)) {
    const socket = connect({ host, port }, () => (member.socket = socket).write(`${row}\n`));
    // readline stops listening for errors at the peer's FIN, and a write may follow.
    socket.on('error', () => undefined);
    // A dead machine closes no socket, and writing to one counts as activity. So only a response delays the timeout.
    const timer = setTimeout(() => socket.destroy(), TIMEOUT_MS);
    createInterface(socket)
      .on('line', (line) => (member.row = Number(line)))
      .on('line', () => timer.refresh())
      .on('error', () => undefined);
    await new Promise((resolve) => socket.on('close', resolve));
    member.socket = undefined;
  }
}

for (const member of members) void stream(member);
for await (const _ of createInterface(process.stdin)) {
  row++;
  for (const { socket } of members) socket?.write(`${row}\n`);
  while (members.filter((member) => member.row === row).length * 2 < members.length) await sleep(5);
  console.log(`${row}`);
}
