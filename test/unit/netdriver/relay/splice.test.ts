import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { reset } from '../../../../netdriver/relay/relay.ts';

test('a connection that breaks while it ends is closed, as any other', async () => {
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  for (const isEnding of [false, true]) {
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
    client.on('error', () => undefined).resume();
    const [socket] = (await once(server, 'connection')) as [Socket];
    const errors: Error[] = [];
    socket.on('error', (error) => errors.push(error));
    if (isEnding) socket.end();
    await Promise.resolve();
    const closed = once(socket, 'close');
    reset(socket);
    await closed;
    assert.deepEqual(errors, []);
    client.destroy();
  }
  server.close();
});
