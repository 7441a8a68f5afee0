import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Adoption polls on the clock before anything listens. */
const SCRIPT = `
import { sleep, systemClock } from './common/async/clock.ts';
import { Daemon } from './swarmd/wiring/daemon.ts';
import { run } from './swarmd/program/run.ts';
Daemon.prototype.start = () => sleep(systemClock, 500);
await run(['node', 'swarmd', '--config', '/dev/null']);
process.stdout.write('started', () => process.exit(0));`;

test('a starting daemon that waits only for a timer does not exit', async () => {
  const args = ['--import', 'tsx', '--input-type=module', '--eval', SCRIPT];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  assert.equal(stdout, 'started');
});
