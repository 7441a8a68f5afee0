import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { extname, join } from 'node:path';
import { test } from 'node:test';
import { kernelLacks } from '../../../../support/skips.ts';

const CHILD = join(import.meta.dirname, `priority-child${extname(import.meta.filename)}`);
const DAEMON = [process.execPath, ...process.execArgv, CHILD];
const noRoot = process.getuid?.() === 0 ? false : 'needs root, to go before others';
const noSessions = existsSync('/proc/self/autogroup') ? false : kernelLacks('autogroup scheduling');

/** What the daemon tells that a shell starts which leads a session of its own. */
function inSession(script: string): { nice: number[]; session: string } {
  const command = ['--wait', 'sh', '-c', script, ...DAEMON];
  return JSON.parse(execFileSync('setsid', command).toString());
}

test('a daemon goes before others, and what it starts for containers does not', {
  skip: noRoot,
}, () => {
  assert.deepEqual(inSession('exec "$0" "$@"').nice, [-15, -15, 0, -15]);
});

test('it takes its session along, and not that of the shell where it was started by hand', {
  skip: noRoot || noSessions,
}, () => {
  assert.match(inSession('exec "$0" "$@"').session, /nice -15$/m);
  assert.match(inSession('"$0" "$@"; true').session, /nice 0$/m);
});
