import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReadTx } from '../../../../../manager/index.ts';
import { Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import {
  PortConfig,
  PortConfig_PublishMode,
  TaskState,
} from '../../../../../proto/gen/swarm/types.ts';
import {
  DestinationResolver,
  sourceOn,
} from '../../../../../swarmd/diagnostics/trace/destinations.ts';
import type { Source } from '../../../../../swarmd/diagnostics/trace/facts.ts';
import {
  noSharedNetworkProblem,
  publishedAs,
  type TracedService,
  tracedService,
  whyNotFound,
} from '../../../../../swarmd/diagnostics/trace/services.ts';
import { parseTarget } from '../../../../../swarmd/diagnostics/trace/target.ts';

const running = { nodeId: 'a', isRunning: true, state: 'running' };
const web: TracedService = {
  ...{ id: 's', name: 'web', networks: ['app'], tasks: [running] },
  startAdvice: '',
  lastFailure: '',
  ports: [
    { protocol: 'tcp', published: 8080, target: 80, isOfHost: false },
    { protocol: 'udp', published: 5300, target: 53, isOfHost: true },
  ],
};
const client = { label: 'client on a', networks: ['app'] };

test('a target is a name, a port, or both', () => {
  const parsed = (text: string) => Object.values(parseTarget(text, 'tcp')).slice(0, 3);
  assert.deepEqual(parsed('web'), ['web', 0, 'tcp']);
  assert.deepEqual(parsed('node-1/web:80'), ['node-1/web', 80, 'tcp']);
  assert.deepEqual(parsed(':53/udp'), ['', 53, 'udp']);
  assert.throws(() => parsed('web:70000'), /invalid port 70000/);
  assert.throws(() => parsed('a:b'), /expected NAME:PORT/);
  assert.throws(() => parsed(''), /a destination is required/);
});

test('an IPv6 address implies the family, and a name can be traced over IPv6', () => {
  const address = { name: 'fd00::1', family: 6, protocol: 'tcp' };
  assert.deepEqual(parseTarget('[fd00:0::1]:80', 'tcp'), { ...address, port: 80 });
  assert.deepEqual(parseTarget('fd00::1', 'tcp'), { ...address, port: 0 });
  assert.equal(parseTarget('web:80', 'tcp', 6).family, 6);
  assert.throws(() => parseTarget('10.0.0.1', 'tcp', 6), /not an IPv6 address/);
});

test('a port is found by its published or target number', () => {
  const found = (port: number, protocol: 'tcp' | 'udp' = 'tcp') => {
    const answer = publishedAs(web, { name: 'web', port, protocol, family: 4 });
    return 'what' in answer ? `${answer.what} ${answer.advice}` : answer.published;
  };
  assert.deepEqual([found(8080), found(80), found(0), found(53, 'udp')], [8080, 8080, 8080, 5300]);
  assert.match(
    String(found(81)),
    /does not publish port 81\/tcp; it publishes 8080\/tcp, 5300\/udp/,
  );
  assert.match(
    String(found(81, 'udp')),
    /--publish-add 81:81\/udp web", or .* ports in the Compose file/,
  );
});

test('host-mode ports are recognised, also when bound to specific addresses', () => {
  const { HOST, HOST_ON, INGRESS, INGRESS_ON } = PortConfig_PublishMode;
  const ports = [HOST, HOST_ON, INGRESS, INGRESS_ON].map((publishMode) =>
    PortConfig.fromPartial({ publishedPort: 80, targetPort: 80, publishMode }),
  );
  const tx = { get: () => undefined, find: () => [] } as Partial<ReadTx> as ReadTx;
  const service = tracedService(tx, Service.fromPartial({ id: 's', endpoint: { ports } }));
  assert.deepEqual(
    service.ports.map(({ isOfHost }) => isOfHost),
    [true, true, false, false],
  );
});

test('a service is not found without tasks, without running ones, or from another network', () => {
  const why = (more: Partial<TracedService>, from = client) =>
    whyNotFound({ ...web, ...more }, from)?.what;
  assert.equal(why({}), undefined);
  assert.equal(why({ tasks: [] }), 'Service web has no tasks.');
  const tasks = [{ ...running, isRunning: false, state: 'pending: no suitable node' }];
  assert.equal(why({ tasks }), 'Service web has no running task (pending: no suitable node).');
  assert.match(
    why({ networks: ['back'] }) ?? '',
    /attached to network app, and .* to network back: they share no network/,
  );
  const lonely = noSharedNetworkProblem(
    { ...client, networks: [] },
    { label: 'x', networks: ['back'] },
    'back',
  );
  assert.match(lonely.advice, /network connect back/);
});

test('a dynamically assigned port is taken from the task status', () => {
  const port = { targetPort: 80, publishMode: PortConfig_PublishMode.HOST };
  const portStatus = { ports: [{ ...port, publishedPort: 32768 }] };
  const tasks = [TaskState.FAILED, TaskState.RUNNING].map((state) =>
    Task.fromPartial({ nodeId: 'a', status: { state, portStatus } }),
  );
  const tx = { find: () => tasks } as unknown as ReadTx;
  assert.deepEqual(tracedService(tx, Service.fromPartial({ endpoint: { ports: [port] } })).ports, [
    { protocol: 'tcp', published: 32768, target: 80, isOfHost: true, nodeId: 'a' },
  ]);
});

test('a port bound to addresses or interfaces is probed only there', async () => {
  const nodes = ['1', '2'].map((id) => ({ id, name: id, ip: `192.0.2.${id}`, isUp: true }));
  // Each has 10.9.0.N on its loopback device, and the second one 10.8.0.2 on eth1.
  const ask = async ({ id }: { id: string }, method: string, _: string, at: never) => {
    if (method === 'station') return { addresses: [`192.0.2.${id}`, `10.8.0.${id}`] };
    const isOwn = at === `10.9.0.${id}` || at === `fd00::${id}` || at === '127.0.0.1';
    if (method === 'destination') return { nextHop: { dev: isOwn ? 'lo' : 'eth0' } };
    return { candidates: (at as { address: string }).address === '10.8.0.2' ? [{}] : [] };
  };
  const asked = async (place: string, from?: Source) => {
    const service = { ...web, ports: [{ ...web.ports[0], places: [place] }] };
    const call = { nodes, manager: { readLocal: () => service } };
    const resolver = new DestinationResolver({ call, tracing: { ask } } as never);
    const resolved = await resolver.fromHost(from, parseTarget('web', 'tcp'));
    if ('problem' in resolved) return resolved.problem.what;
    return String(resolved.entries?.map(({ ip }) => ip) ?? resolved.addresses);
  };
  assert.equal(await asked('10.9.0.2'), '10.9.0.2');
  assert.match(await asked('10.9.0.3'), /only at 10\.9\.0\.3, where no node is reachable/);
  assert.equal(await asked('fd00::2'), 'fd00::2');
  assert.equal(await asked('eth1'), '10.8.0.2');
  assert.equal(await asked('127.0.0.1', sourceOn(nodes[0] as never)), '127.0.0.1');
  assert.match(await asked('127.0.0.1'), /where no node is reachable/);
});
