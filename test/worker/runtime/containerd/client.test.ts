import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  type handleServerStreamingCall,
  type handleUnaryCall,
  Server,
  ServerCredentials,
  status,
} from '@grpc/grpc-js';
import { systemClock } from '../../../../common/async/clock.ts';
import { fromServiceError, neverConnected } from '../../../../common/grpc/errors.ts';
import { ContainerdClient } from '../../../../worker/runtime/containerd/client.ts';
import { isInterrupted } from '../../../../worker/runtime/containerd/errors.ts';

const same = (data: Buffer) => data;
const method = (name: string, responseStream: boolean) => ({
  path: `/test/${name}`,
  requestStream: false,
  responseStream,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
});
const service = { unary: method('unary', false), stream: method('stream', true) };
const EMPTY = Buffer.alloc(0);

type Handlers = {
  unary?: handleUnaryCall<Buffer, Buffer>;
  stream?: handleServerStreamingCall<Buffer, Buffer>;
};

/** A client, and a function that starts a grpc-js server on its socket. */
function setUp(t: TestContext) {
  const dir = mkdtempSync(join(tmpdir(), 'containerd-client-'));
  const address = join(dir, 'socket');
  const client = new ContainerdClient({ clock: systemClock }, { address, namespace: 'ours' });
  t.after(() => {
    client.close();
    rmSync(dir, { recursive: true });
  });
  const serve = async (handlers: Handlers) => {
    const server = new Server({ 'grpc.max_receive_message_length': -1 });
    server.addService(service, handlers);
    const insecure = ServerCredentials.createInsecure();
    await new Promise((resolve) => server.bindAsync(`unix://${address}`, insecure, resolve));
    t.after(() => server.forceShutdown());
    return server;
  };
  return { client, serve };
}

test('a call carries its namespace and lease, and messages of any size', async (t) => {
  const { client, serve } = setUp(t);
  const seen = new Set<string>();
  await serve({
    unary: ({ metadata, request }, done) => {
      seen.add(`${metadata.get('containerd-namespace')} ${metadata.get('containerd-lease')}`);
      done(null, request);
    },
  });
  for (const data of [EMPTY, randomBytes(3), randomBytes(300_000)]) {
    assert.ok(data.equals(await client.call(service.unary, data, { lease: 'l' })), 'the echo');
  }
  assert.deepEqual([...seen], ['ours l']);
});

test('a stream yields its messages, then its error', async (t) => {
  const { client, serve } = setUp(t);
  const sent = [randomBytes(1), EMPTY, randomBytes(100_000), randomBytes(7)];
  await serve({
    stream: (call) => {
      for (const data of sent) call.write(data);
      call.emit('error', { code: status.NOT_FOUND, details: '100 % fehlt: ä' });
    },
  });
  const received: Buffer[] = [];
  await assert.rejects(
    async () => {
      for await (const data of client.stream(service.stream, EMPTY)) received.push(data);
    },
    { code: status.NOT_FOUND, details: '100 % fehlt: ä' },
  );
  assert.deepEqual(received, sent);
});

test('an abort cancels the call at the server', async (t) => {
  const { client, serve } = setUp(t);
  const abort = new AbortController();
  let cancelled: Promise<unknown> | undefined;
  await serve({
    unary: (call) => {
      cancelled = once(call, 'cancelled');
      abort.abort(new Error('enough'));
    },
  });
  await assert.rejects(client.call(service.unary, EMPTY, { signal: abort.signal }), /enough/);
  await cancelled;
  assert.equal(client.isAwaited, false);
});

test('a call that lost its connection is not repeated; the next waits for a new server', async (t) => {
  const { client, serve } = setUp(t);
  await assert.rejects(client.call(service.unary, EMPTY), (error) =>
    neverConnected(fromServiceError(error)),
  );
  const first = await serve({
    unary: ({ request }, done) => (request.length > 0 ? first.forceShutdown() : done(null, EMPTY)),
  });
  await client.call(service.unary, EMPTY);
  await assert.rejects(client.call(service.unary, Buffer.from('die')), isInterrupted);
  const waiting = client.call(service.unary, EMPTY);
  await serve({ unary: (_, done) => done(null, Buffer.from('back')) });
  assert.equal(String(await waiting), 'back');
});
