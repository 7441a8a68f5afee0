/**
 * `usage.ts RUNS COMMAND…`: runs a command so often, one after the other, and prints as JSON the CPU
 * time that each took and the most memory that one had. A process of its own, as the kernel tells the
 * memory of all children together.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import koffi from 'koffi';

export interface Usage {
  /** User and system time of each run. */
  readonly cpuMs: readonly number[];
  readonly peakMiB: number;
}

const CHILDREN = -1;
const SIZE_OF_RUSAGE = 144;
const getrusage = koffi.load(null).func('int getrusage(int, void *)');

function ofChildren(): { cpuMs: number; peakMiB: number } {
  const usage = Buffer.alloc(SIZE_OF_RUSAGE);
  if (getrusage(CHILDREN, usage) !== 0) throw new Error('getrusage failed');
  const long = (index: number) => Number(usage.readBigInt64LE(index * 8));
  // Two times (seconds, microseconds), then the resident memory in KiB.
  return {
    cpuMs: (long(0) + long(2)) * 1000 + (long(1) + long(3)) / 1000,
    peakMiB: long(4) / 1024,
  };
}

const [runs, command = '', ...args] = process.argv.slice(2);
// Node 20 reads these certificates at each start, which takes longer than all the rest.
delete process.env['NODE_EXTRA_CA_CERTS'];
const cpuMs: number[] = [];
for (let i = 0; i < Number(runs); i += 1) {
  const before = ofChildren().cpuMs;
  const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  const [code] = await once(child, 'exit');
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${code}`);
  cpuMs.push(ofChildren().cpuMs - before);
}
console.log(JSON.stringify({ cpuMs, peakMiB: ofChildren().peakMiB } satisfies Usage));
