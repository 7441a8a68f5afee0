import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { isHostUp } from '../../../../../manager/nodes/dispatcher/host-probe.ts';

test('a machine is up whether or not something listens on the port', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as { port: number };
  assert.equal(await isHostUp(`127.0.0.1:${port}`), true);
  await new Promise((resolve) => server.close(resolve));
  assert.equal(await isHostUp(`127.0.0.1:${port}`), true);
});

test('a machine that cannot be reached, or has no address, is not', async () => {
  assert.equal(await isHostUp('255.255.255.255:7946'), false);
  assert.equal(await isHostUp('worker-1:7946'), false);
});
