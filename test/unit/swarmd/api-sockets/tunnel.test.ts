import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { get, type IncomingMessage, request } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { credentials, Server, ServerCredentials } from '@grpc/grpc-js';
import { SwarmError } from '../../../../common/base/errors.ts';
import { API_SOCKET_LIMITS } from '../../../../common/limits/api-socket.ts';
import { setCaller } from '../../../../manager/access/ca/guard/caller.ts';
import type { Commit, ReadTx } from '../../../../manager/index.ts';
import { apiTunnelService } from '../../../../manager/server/api-tunnel.ts';
import { type ApiTunnelServer, ApiTunnelService } from '../../../../proto/gen/swarm/api_tunnel.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeRole, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { callerOf } from '../../../../swarmd/api/access/caller.ts';
import type { RequestListener } from '../../../../swarmd/api/index.ts';
import { Forwarder } from '../../../../swarmd/api-sockets/forwarder.ts';
import { TunnelServer } from '../../../../swarmd/api-sockets/tunnel-server.ts';
import { dialApiTunnel } from '../../../../swarmd/membership/tunnels.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { freeAddr } from '../../../support/loopback.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { socketTask } from './socket-task.ts';

const LARGE = randomBytes(1024 * 1024);

const route: RequestListener = (request, response) => {
  const { socket, url } = request;
  if (url === '/large') response.end(LARGE);
  else if (url === '/stream') response.flushHeaders();
  else if (url === '/echo') {
    socket.write('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n');
    const chunks: Buffer[] = [];
    socket.on('data', (chunk) => chunks.push(chunk)).resume();
    socket.on('end', () => socket.end(Buffer.concat(chunks)));
  } else response.end(JSON.stringify(callerOf(request)));
};

/** A manager's gRPC service over a store of one task. Its caller is always `node`. */
async function startManager(t: TestContext, initial: Task) {
  let task = initial;
  let notify = (_: Commit) => {};
  const tx = { get: (_: string, id: string) => (id === task.id ? task : undefined) } as ReadTx;
  const manager = {
    addr: await freeAddr(),
    hasQuorum: true,
    readLocal: <T>(view: (tx: ReadTx) => T) => view(tx),
    async read<T>(view: (tx: ReadTx) => T) {
      if (!manager.hasQuorum) throw new SwarmError('SWM_NO_LEADER', 'no leader');
      return view(tx);
    },
    subscribe(listener: typeof notify) {
      notify = listener;
      return () => {};
    },
    update(object: Task) {
      const change = { type: 'update', kind: 'task', object, old: task } as const;
      task = object;
      notify({ index: 1, restored: false, changes: [change] });
    },
    stop: () => server.forceShutdown(),
  };
  const tunnels = new TunnelServer({ manager: () => manager, route: () => route });
  const service = apiTunnelService(tunnels.accept);
  const server = new Server();
  server.addService(ApiTunnelService, {
    open(call) {
      setCaller(call.metadata, { nodeId: 'node', role: NodeRole.WORKER, clusterId: 'cluster' });
      service.open(call);
    },
  } satisfies ApiTunnelServer);
  await promisify(server.bindAsync.bind(server))(manager.addr, ServerCredentials.createInsecure());
  onEnd(t, async () => manager.stop());
  return manager;
}

/** The socket of `task` on a node that knows these managers. */
async function startSocket(t: TestContext, ...managers: { addr: string }[]) {
  const dir = await mkdtemp(join(tmpdir(), 'api-socket-'));
  const socketPath = join(dir, 'docker.sock');
  const forwarder = new Forwarder({
    // It stands still, so a stalled test process cannot time a dial out.
    clock: new VirtualClock(),
    dialer: () => ({
      managers: managers.map(({ addr }) => addr),
      dialApiTunnel: (addr, taskId, signal) =>
        dialApiTunnel({ addr, taskId }, credentials.createInsecure(), signal),
    }),
  });
  const connections: Socket[] = [];
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (connection) => {
    connections.push(connection.on('error', () => {}));
    void forwarder.forward('task', connection);
  });
  await once(server.listen(socketPath), 'listening');
  onEnd(t, async () => {
    server.close();
    for (const connection of connections) connection.destroy();
    await rm(dir, { recursive: true });
  });
  const open = async (path = '/'): Promise<IncomingMessage> => {
    const [response] = await once(get({ socketPath, path, agent: false }), 'response');
    return response.on('error', () => {});
  };
  return { socketPath, open };
}

const closed = (response: IncomingMessage) =>
  new Promise((resolve) => response.once('close', resolve).resume());

test('requests have the role of the task, and a response outlasts its tunnel', async (t) => {
  const { open } = await startSocket(t, await startManager(t, socketTask('viewer')));
  const caller = { Name: 'service:proxy', Role: 'viewer', Via: 'service' };
  assert.deepEqual(await json(await open()), caller);
  assert.ok((await buffer(await open('/large'))).equals(LARGE), 'the body is complete');
});

test('an upgraded connection delivers output after its input has ended', async (t) => {
  const { socketPath } = await startSocket(t, await startManager(t, socketTask('admin')));
  const headers = { connection: 'Upgrade', upgrade: 'tcp' };
  const upgrading = request({ socketPath, path: '/echo', method: 'POST', headers }).end();
  upgrading.once('response', ({ statusCode }) =>
    upgrading.emit('error', new Error(`status ${statusCode}`)),
  );
  const [, stream] = await once(upgrading, 'upgrade');
  assert.ok((await buffer(stream.end(LARGE))).equals(LARGE), 'the echo is complete');
});

test('streams end with the task, and its next connection is refused', async (t) => {
  const manager = await startManager(t, socketTask('viewer'));
  const { open } = await startSocket(t, manager);
  const ended = closed(await open('/stream'));
  manager.update(socketTask('viewer', { desiredState: TaskState.SHUTDOWN }));
  await ended;
  assert.equal((await open()).statusCode, 403);
});

test("a node cannot use another node's task", async (t) => {
  const manager = await startManager(t, socketTask('admin', { nodeId: 'other' }));
  assert.equal((await (await startSocket(t, manager)).open()).statusCode, 403);
});

test('connections fail over from a manager that is down or has no quorum', async (t) => {
  const first = await startManager(t, socketTask('viewer'));
  const second = await startManager(t, socketTask('viewer'));
  const { open } = await startSocket(t, first, second);
  const ended = closed(await open('/stream'));
  first.stop();
  await ended;
  assert.equal((await open()).statusCode, 200);
  second.hasQuorum = false;
  const refusal = await open();
  assert.equal(refusal.statusCode, 503);
  assert.match(`${await buffer(refusal)}`, /no manager is available.*no leader/);
});

test("both ends limit a task's connections, and count closed ones no more", async (t) => {
  const manager = await startManager(t, socketTask('viewer'));
  const { open } = await startSocket(t, manager);
  const uncounted = await startSocket(t, manager);
  const streams = await Promise.all(
    Array.from({ length: API_SOCKET_LIMITS.perTask.max }, () => open('/stream')),
  );
  for (const refusal of [await open(), await uncounted.open()]) {
    assert.match(`${await buffer(refusal)}`, /already 32 connections/);
  }
  streams[0]?.destroy();
  await eventually(async () => assert.equal((await open()).resume().statusCode, 200));
});
