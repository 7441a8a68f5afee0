#!/usr/bin/env node
import { writeFileSync } from 'node:fs';

// The log of Raft, the engine's records and DNS share libuv's threads: four are too few, and the
// number is read before anything uses them.
process.env['UV_THREADPOOL_SIZE'] ??= '16';

// What top, pgrep and the journal call this process; Node says `MainThread`, or `node`.
writeFileSync('/proc/self/comm', 'swarmd');

// Whatever the starter's is: files for containers must be readable in them, and writable by nobody else.
process.umask(0o022);

if (process.argv[2] === 'relay') {
  const { runRelay } = await import('../netdriver/relay/run.ts');
  await runRelay(process.argv[3] ?? '');
  process.exit();
}

const { limitArenas, processMemory } = await import('./machine/process-memory.ts');
limitArenas();

const { systemClock } = await import('../common/async/clock.ts');
const { raisePriority } = await import('../common/process/priority.ts');
raisePriority();

// Modules are loaded into memory that stays: for that the young generation would grow to its 48 MiB, and a
// daemon at rest would keep 20 MiB more than it needs. Under load it may grow, which spares a third of the time.
const { setFlagsFromString } = await import('node:v8');
setFlagsFromString('--semi-space-growth-factor=1');

// Node.js 20 optimizes early and at great cost: a fifth of the processor time while tasks start. What is busy all
// the time is optimized four times later as well. Since version 22 it has a cheaper compiler in between.
if (Number.parseInt(process.versions.node, 10) < 22)
  setFlagsFromString('--interrupt-budget=540000');

// The only WebAssembly is undici's HTTP parser. Optimizing it takes 30 MiB and longer than it ever runs.
setFlagsFromString('--no-wasm-tier-up');
setFlagsFromString('--no-wasm-dynamic-tiering');

// Prints help, the version or what is wrong with the command line, and ends, before all of the daemon is loaded.
const { createDaemonCommand } = await import('./options/options.ts');
const [action] = createDaemonCommand().parse(process.argv).args;

if (action === 'tear-down') {
  const { runTearDown } = await import('./tear-down.ts');
  process.exit(await runTearDown(process.argv));
}

if (action === 'validate') {
  const { runValidate } = await import('./validate.ts');
  process.exit(runValidate(process.argv));
}

if (action === 'shutdown') {
  const { runShutdown } = await import('./shutdown.ts');
  process.exit(await runShutdown(process.argv));
}

const { run } = await import('./run.ts');
await run(process.argv);
setFlagsFromString('--semi-space-growth-factor=2');
// After a rest V8 lets the heap grow by 30 % before it collects all of it, and counts what passes through buffers:
// 20 collections for an image of 60 MB, which took two thirds of the processor time.
setFlagsFromString('--heap-growing-percent=100');
const { reclaimWhenIdle } = await import('./machine/reclaim.ts');
void reclaimWhenIdle({ clock: systemClock, memory: processMemory });
