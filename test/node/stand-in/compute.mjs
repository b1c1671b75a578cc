// Stands in for a compute and its psql: a line is acknowledged once a majority of the safekeepers has echoed it. Like Neon's
// walproposer it resolves a name for each attempt, once a second. It writes no WAL.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const members = process.argv[2].split(',').map((address) => ({ address, row: 0, socket: undefined }));
let row = 0;

async function stream(member) {
  const [host, port] = member.address.split(':');
  for (; ; await sleep(1_000)) {
    const socket = connect({ host, port, timeout: 5_000 }, () => (member.socket = socket).write(`${row}\n`));
    socket.on('timeout', () => socket.connecting && socket.destroy());
    createInterface(socket)
      .on('line', (line) => (member.row = Number(line)))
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
