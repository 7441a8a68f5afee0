import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';

/**
 * Usage: redis-writer HOST PORT. Increments a counter until standard input ends, and prints "LOST" if it
 * ever reads less than was acknowledged. Each input line is answered after the next acknowledged write.
 */
const [host = '', port = ''] = process.argv.slice(2);
const REPLY_TIMEOUT_MS = 3_000;
const PAUSE_MS = 10;
const requests: string[] = [];
let acknowledged = 0;

createInterface(process.stdin)
  .on('line', (line) => requests.push(line))
  .on('close', () => process.exit());

async function writeUntilDisconnected(): Promise<void> {
  const socket = connect(Number(port), host).on('error', () => undefined);
  try {
    for (;;) {
      socket.write('INCR writes\r\n');
      const [reply] = await once(socket, 'data', { signal: AbortSignal.timeout(REPLY_TIMEOUT_MS) });
      const count = Number(/^:(\d+)/.exec(`${reply}`)?.[1]);
      // Redis answers -LOADING while it reads its data.
      if (Number.isNaN(count)) return;
      if (count <= acknowledged) console.log(`LOST: wrote ${count} after ${acknowledged}`);
      acknowledged = count;
      for (const request of requests.splice(0)) console.log(`${request}: ${count} writes`);
      await setTimeout(PAUSE_MS);
    }
  } finally {
    socket.destroy();
  }
}

for (;;) {
  await writeUntilDisconnected().catch(() => undefined);
  await setTimeout(10 * PAUSE_MS);
}
