import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { constants, createServer } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../../../common/async/clock.ts';
import { ContainerdClient } from '../../../../../worker/runtime/containerd/client.ts';

/** A gRPC frame: uncompressed, of length 0. */
const EMPTY_MESSAGE = Buffer.alloc(5);

test('a call is retried if containerd refuses its stream unprocessed', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'containerd-client-'));
  const address = join(directory, 'containerd.sock');
  let streams = 0;
  const server = createServer().on('stream', (stream) => {
    stream.on('error', () => {}).resume();
    if (++streams === 1) return stream.close(constants.NGHTTP2_REFUSED_STREAM);
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end(EMPTY_MESSAGE);
  });
  await once(server.listen(address), 'listening');
  const client = new ContainerdClient({ clock: systemClock }, { address, namespace: 'test' });
  t.after(async () => {
    client.close();
    server.close();
    await rm(directory, { recursive: true });
  });

  await client.call(client.version.version, {});
  assert.equal(streams, 2);
});
