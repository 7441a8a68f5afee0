import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';

const PROGRAM = `
const { renameSync, symlinkSync } = require('node:fs');
const { parentPort, workerData } = require('node:worker_threads');
const { a, b, link } = workerData;
const rename = require(workerData.koffi).load(null).func(
  'int renameat2(int from, const char *a, int to, const char *b, unsigned int flags)');
const [HERE, EXCHANGE] = [-100, 2];
const exchange = () => rename(HERE, a, HERE, b, EXCHANGE);
const replace = () => {
  symlinkSync(link, a + '.new');
  renameSync(a + '.new', a);
  // Leaves others the time to put something there.
  for (const end = performance.now() + Math.random(); performance.now() < end; );
};
for (let count = 0; ; count++) {
  (link ? replace : exchange)();
  if (count === 1) parentPort.postMessage('begun');
}`;

/**
 * While `action` runs, as fast as the machine can: what is at `a` and at `b` is exchanged, or a link
 * to `link` takes the place of whatever is at `a`.
 */
export async function whileChanging(
  change: { a: string; b: string } | { a: string; link: string },
  action: () => Promise<void>,
): Promise<void> {
  const koffi = fileURLToPath(import.meta.resolve('koffi'));
  const worker = new Worker(PROGRAM, { eval: true, workerData: { ...change, koffi } });
  try {
    await once(worker, 'message');
    await action();
  } finally {
    await worker.terminate();
  }
}
