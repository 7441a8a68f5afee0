import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { closeSync } from 'node:fs';
import { test } from 'node:test';
import { openSocket } from '../../../../netdriver/kernel/sockets/sockets.ts';
import { syscall } from '../../../../netdriver/kernel/syscalls.ts';
import { onEnd } from '../../../support/cleanup.ts';

const AF_UNIX = 1;
const SOCK_STREAM = 1;

/** What a process makes of `fd` when systemd passes it. */
function takenBy(fd: number): string {
  const script = `
    import { consumeSupervisionEnv } from './swarmd/supervision/supervision.ts';
    const env = { LISTEN_FDS: '1', LISTEN_PID: String(process.pid) };
    console.log(JSON.stringify(consumeSupervisionEnv(env, process.pid).passed.map(({ fd }) => fd)));
  `;
  const args = ['--import', 'tsx', '--input-type=module', '--eval', script];
  const stdio = ['ignore', 'pipe', 'pipe', fd] as const;
  const { stdout, stderr } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    stdio: [...stdio],
  });
  return stdout + stderr;
}

test('a socket passed by systemd is accepted, unless other machines could reach it', (t) => {
  const unix = syscall('socket', AF_UNIX, SOCK_STREAM, 0);
  const tcp = openSocket({ protocol: 'tcp', address: '127.0.0.1', port: 0 }).fd;
  onEnd(t, () => [unix, tcp].forEach(closeSync));
  assert.equal(takenBy(unix), '[3]\n');
  assert.match(takenBy(tcp), /systemd passed a socket that is not a Unix socket/);
});
