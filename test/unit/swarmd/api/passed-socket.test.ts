import 'reflect-metadata';
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import http from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { syscall } from '../../../../netdriver/kernel/syscalls.ts';
import { createApiServer } from '../../../../swarmd/api/index.ts';
import { refuseUnserved } from '../../../../swarmd/supervision/unserved-sockets.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { apiBench } from './bench.ts';
import { answered, textOf } from './served.ts';

const AF_UNIX = 1;
const SOCK_STREAM = 1;

/** Listens without accepting, as systemd does. */
function listenAt(path: string): number {
  const fd = syscall('socket', AF_UNIX, SOCK_STREAM, 0);
  const address = Buffer.from(`\x01\0${path}`);
  syscall('bind', fd, address, address.length);
  syscall('listen', fd, 8);
  return fd;
}

test('a passed socket that the configuration does not use answers with the reason', async (t) => {
  const path = join(await tempDir(t), 'cluster.sock');
  refuseUnserved([{ fd: listenAt(path), path, isPackaged: true }], []);
  const response = await answered(http.get({ socketPath: path, path: '/_ping' }));
  assert.equal(response.statusCode, 503);
  assert.match(await textOf(response), /does not serve .*cluster.sock: see its options/);
});

test('who asks on the socket of systemd before the daemon serves gets an answer then', async (t) => {
  const path = join(await tempDir(t), 'swarmd.sock');
  const fd = listenAt(path);
  const answer = answered(http.get({ socketPath: path, path: '/_ping' }));
  const { node } = await apiBench();
  const server = createApiServer(
    { node, clock: systemClock },
    { listen: [{ kind: 'passed', fd }] },
  );
  onEnd(t, () => server.stop());
  await server.start();
  assert.equal((await answer).statusCode, 200);
  await server.stop();
  assert.ok(existsSync(path), 'it is not ours to remove');
});
