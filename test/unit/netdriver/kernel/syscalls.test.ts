import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { test } from 'node:test';
import { syscall } from '../../../../netdriver/kernel/syscalls.ts';
import { onEnd } from '../../../support/cleanup.ts';

test('a call that a signal interrupts is made again', (t) => {
  const ignored = () => {};
  process.on('SIGUSR2', ignored);
  onEnd(t, () => process.off('SIGUSR2', ignored));
  spawn('sh', ['-c', `for i in 1 2 3 4 5 6 7 8 9; do kill -USR2 ${process.pid}; sleep 0.05; done`]);
  // Nothing is waited for but the time, which the signals cut short.
  assert.equal(syscall('poll', Buffer.alloc(8), 0, 300), 0);
});
