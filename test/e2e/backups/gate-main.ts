// A TCP proxy that holds a transfer halfway. It reads the commands `arm` and `release`, and echoes them.
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';

/** More than locks and indexes, and less than a volume of the tests. */
const THRESHOLD_BYTES = 512 * 1024;
const [host = '', port] = process.argv.slice(2);
const held = new Set<Socket>();
let allowedBytes = Infinity;

function forward(from: Socket, to: Socket): void {
  from.on('data', (chunk) => {
    to.write(chunk);
    allowedBytes -= chunk.length;
    if (allowedBytes > 0) return;
    if (held.size === 0) console.log('held');
    held.add(from.pause());
  });
  from.on('end', () => to.end()).on('error', () => to.resetAndDestroy());
}

const server = createServer((client) => {
  const upstream = connect(Number(port), host);
  forward(client, upstream);
  forward(upstream, client);
});
server.listen(0, host, () => console.log(`port ${(server.address() as AddressInfo).port}`));

for await (const command of createInterface({ input: process.stdin })) {
  allowedBytes = command === 'arm' ? THRESHOLD_BYTES : Infinity;
  for (const socket of held) socket.resume();
  held.clear();
  console.log(command);
}
process.exit();
