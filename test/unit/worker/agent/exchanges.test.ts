import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import {
  credentials,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptor,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { SwarmError } from '../../../../common/base/errors.ts';
import { serveExchange } from '../../../../common/system/grpc/exchange.ts';
import { unaryHandler } from '../../../../common/system/grpc/stream.ts';
import { setCaller } from '../../../../manager/access/ca/guard/caller.ts';
import { LeaderLink } from '../../../../manager/server/control/leader-link.ts';
import { leaderProxy } from '../../../../manager/server/leader-proxy.ts';
import {
  DispatcherClient,
  DispatcherService,
  HeartbeatRequest,
  SessionRequest,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { grpcDial } from '../../../../worker/agent/session/grpc-connection.ts';
import { eventually } from '../../../support/eventually.ts';
import { LOOPBACK } from '../../../support/loopback.ts';

const NEVER = new AbortController().signal;
const beat = (sessionId: string) => HeartbeatRequest.fromPartial({ sessionId });

const asWorker: ServerInterceptor = (_method, call) =>
  new ServerInterceptingCall(call, {
    start: (next) =>
      next({
        onReceiveMetadata(metadata, proceed) {
          setCaller(metadata, { nodeId: 'n1', clusterId: 'c', role: NodeRole.WORKER });
          proceed(metadata);
        },
      }),
  });

async function listen(t: TestContext, service: UntypedServiceImplementation): Promise<string> {
  const server = new Server({ interceptors: [asWorker] });
  server.addService(DispatcherService, service);
  t.after(() => server.forceShutdown());
  return new Promise((resolve, reject) => {
    server.bindAsync(`${LOOPBACK}:0`, ServerCredentials.createInsecure(), (error, port) =>
      error ? reject(error) : resolve(`${LOOPBACK}:${port}`),
    );
  });
}

/** Logs what it receives. It never answers the session `slow`, and refuses `unknown`. */
async function leader(t: TestContext, { hasExchange = true } = {}) {
  const log: string[] = [];
  const answer = async (how: string, { sessionId }: HeartbeatRequest) => {
    log.push(`${how} ${sessionId}`);
    if (sessionId === 'slow') await new Promise(() => undefined);
    if (sessionId === 'unknown') throw new SwarmError('SWM_NOT_FOUND', 'not registered');
    return {};
  };
  const heartbeats = (call: Parameters<typeof serveExchange<HeartbeatRequest, object>>[0]) => {
    log.push('open');
    call.on('cancelled', () => log.push('closed'));
    serveExchange(call, (request) => answer('stream', request));
  };
  const addr = await listen(t, {
    heartbeat: unaryHandler<HeartbeatRequest, object>(({ request }) => answer('unary', request)),
    session: () => void log.push('session'),
    ...(hasExchange && { heartbeats }),
  });
  const client = new DispatcherClient(addr, credentials.createInsecure());
  t.after(() => client.close());
  return { addr, client, log };
}

function follower(
  t: TestContext,
  currentLeader: () => DispatcherClient,
  onLeaderReplaced = (_listener: () => void) => () => {},
): Promise<string> {
  const identity = () => ({ nodeId: 'm2', clusterId: 'c', role: NodeRole.MANAGER });
  const components = { isLeader: () => false, leader: currentLeader, onLeaderReplaced, identity };
  return listen(t, leaderProxy(components, DispatcherService, {}));
}

function connect(t: TestContext, addr: string) {
  const connection = grpcDial(() => credentials.createInsecure())(addr);
  t.after(() => connection.close());
  return connection;
}

for (const route of ['directly', 'through a follower']) {
  const reach = async (t: TestContext, { addr, client }: Awaited<ReturnType<typeof leader>>) =>
    connect(t, route === 'directly' ? addr : await follower(t, () => client));

  test(`${route}: heartbeats share a stream, which an error or a cancellation ends`, async (t) => {
    const manager = await leader(t);
    const connection = await reach(t, manager);
    await connection.heartbeat(beat('1'), NEVER);
    await connection.heartbeat(beat('2'), NEVER);
    await assert.rejects(connection.heartbeat(beat('unknown'), NEVER), { code: 'SWM_NOT_FOUND' });
    await eventually(() => assert.equal(manager.log.at(-1), 'closed'));
    assert.deepEqual(manager.log.splice(0), [
      'open',
      'stream 1',
      'stream 2',
      'stream unknown',
      'closed',
    ]);

    const timeout = new AbortController();
    const slow = connection.heartbeat(beat('slow'), timeout.signal);
    await eventually(() => assert.equal(manager.log.at(-1), 'stream slow'));
    await connection.heartbeat(beat('3'), NEVER);
    timeout.abort(new Error('too late'));
    await assert.rejects(slow, /too late/);
    await eventually(() =>
      assert.deepEqual(manager.log, ['open', 'stream slow', 'unary 3', 'closed']),
    );
  });

  test(`${route}: a leader of an older release gets unary calls`, async (t) => {
    const manager = await leader(t, { hasExchange: false });
    const connection = await reach(t, manager);
    await connection.heartbeat(beat('1'), NEVER);
    await connection.heartbeat(beat('2'), NEVER);
    assert.deepEqual(manager.log, ['unary 1', 'unary 2']);
  });
}

test('a follower sends each heartbeat to the current leader, or says that there is none', async (t) => {
  const [first, second] = [await leader(t), await leader(t)];
  let current: DispatcherClient | undefined = first.client;
  const addr = await follower(t, () => {
    if (current) return current;
    throw new SwarmError('SWM_NO_LEADER', 'no leader');
  });
  const connection = connect(t, addr);
  await connection.heartbeat(beat('1'), NEVER);
  current = second.client;
  await connection.heartbeat(beat('2'), NEVER);
  current = undefined;
  await assert.rejects(connection.heartbeat(beat('3'), NEVER), { code: 'SWM_NO_LEADER' });
  await eventually(() =>
    assert.deepEqual(
      [...first.log, ...second.log],
      ['open', 'stream 1', 'closed', 'open', 'stream 2', 'closed'],
    ),
  );
});

test('requests cannot pile up behind one that is not answered', async (t) => {
  const manager = await leader(t);
  const call = manager.client.heartbeats().resume();
  for (let i = 0; i < 100; i++) call.write(beat('slow'));
  const [{ code }] = await once(call, 'error');
  assert.equal(code, status.INVALID_ARGUMENT);
  assert.equal(manager.log.filter((line) => line === 'stream slow').length, 1);
});

test('a follower ends the streams to a silent leader when another one leads, and not before', {
  timeout: 10_000,
}, async (t) => {
  const manager = await leader(t);
  let known: { nodeId: string } | undefined = { nodeId: 'm1' };
  const link = new LeaderLink({
    consensus: { leader: () => known },
    security: { onChange: () => () => {} },
  } as never);
  link.follow();
  let ended = 0;
  const onReplaced = (listener: () => void) =>
    link.onReplaced(() => {
      ended++;
      listener();
    });
  const connection = connect(t, await follower(t, () => manager.client, onReplaced));
  const first = connection.session(SessionRequest.create(), NEVER)[Symbol.asyncIterator]().next();
  await eventually(() => assert.deepEqual(manager.log, ['session']));
  for (known of [undefined, { nodeId: 'm1' }]) link.follow();
  assert.equal(ended, 0);
  known = { nodeId: 'm3' };
  link.follow();
  await assert.rejects(first, { code: 'SWM_NOT_LEADER' });
  assert.ok(connection.isConnected());
});
