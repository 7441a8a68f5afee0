#!/usr/bin/env node
import { writeFileSync } from 'node:fs';

// The log of Raft, the engine's records and DNS share libuv's threads: four are too few, and the
// number is read before anything uses them.
process.env['UV_THREADPOOL_SIZE'] ??= '16';

// What top, pgrep and the journal call this process; Node says `MainThread`, or `node`.
writeFileSync('/proc/self/comm', 'swarmd');

// Whatever the starter's is: files for containers must be readable in them, and writable by nobody else.
process.umask(0o022);

// A daemon of 0.4.0 or earlier starts its relay this way, also after the package was upgraded.
if (process.argv[2] === 'relay') {
  const { runRelay } = await import('../netdriver/relay/run.ts');
  await runRelay(process.argv[3] ?? '');
  process.exit();
}

const { limitArenas } = await import('./machine/process-memory.ts');
limitArenas();

const { systemClock } = await import('../common/async/clock.ts');
const { raisePriority } = await import('../common/system/process/priority.ts');
raisePriority();

const { tuneForServing, tuneForStartup } = await import('./machine/v8-tuning.ts');
tuneForStartup();

// Prints help, the version or what is wrong with the command line, and ends, before all of the daemon is loaded.
const { createDaemonCommand } = await import('./options/options.ts');
const [action] = createDaemonCommand().parse(process.argv).args;

if (action) {
  const { runSubcommand } = await import('./program/subcommand.ts');
  process.exit(await runSubcommand(action, process.argv));
}

const { run } = await import('./program/run.ts');
await run(process.argv);
tuneForServing();
const { economizeWhenIdle } = await import('./machine/idle.ts');
economizeWhenIdle(systemClock);
