import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { extname } from 'node:path';
import { test } from 'node:test';

const MODULE = new URL(
  `../../../../swarmd/machine/v8-tuning${extname(import.meta.url)}`,
  import.meta.url,
);

/** `--trace-opt` names each function that V8 decides to optimize. */
const SCRIPT = `
  import * as tuning from '${MODULE}';
  tuning.tuneForStartup();
  tuning.tuneForServing();
  await tuning.withEagerBytecodeFlush(async () => {});
  function calledWhilePaused(n) { return n * 3 + 1; }
  function calledLater(n) { return n * 5 + 1; }
  const callOften = (fn) => Array.from({ length: 500_000 }, fn.bind(null, 1));
  tuning.pauseOptimizer(true);
  callOften(calledWhilePaused);
  tuning.pauseOptimizer(false);
  callOften(calledLater);
`;

test('V8 knows all flags, and optimizes nothing during a pause', () => {
  const args = [...process.execArgv, '--trace-opt', '--input-type=module', '--eval', SCRIPT];
  const { status, stderr, stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
  assert.doesNotMatch(stdout, /compiling method .*calledWhilePaused/);
  assert.match(stdout, /compiling method .*calledLater/);
});
