import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { parseRoutes } from '../../../../../common/edge/routes/parse.ts';
import { withRouting } from '../../../../../manager/admission/routes/derive.ts';
import { withRouteClaims } from '../../../../../manager/model/routes/claims.ts';
import { ROUTE_CONFIG_ID } from '../../../../../manager/model/routes/config.ts';
import type { RouteTable } from '../../../../../netdriver/index.ts';
import { CanaryStatus_Phase as Phase } from '../../../../../proto/gen/swarm/canary.ts';
import { Service } from '../../../../../proto/gen/swarm/objects.ts';
import { Candidate_Phase as CandidatePhase } from '../../../../../proto/gen/swarm/releases.ts';
import { HostCertificate, RouteConfig } from '../../../../../proto/gen/swarm/routes.ts';
import { NodeSpec, ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeDescription } from '../../../../../proto/gen/swarm/types.ts';
import { AssignedRoutes } from '../../../../../worker/agent/routes.ts';
import { settle } from '../../../../support/virtual-clock.ts';
import { type Harness, harness, Reader } from './harness.ts';
import { node } from './objects.ts';

const caller = { nodeId: 'n1', addr: '' };
let world: Harness;
let tables: (RouteTable | undefined)[];
let agent: AssignedRoutes;

beforeEach(async () => {
  world = await harness([node('n1')]);
  await world.dispatcher.start();
  tables = [];
  agent = new AssignedRoutes((table) => tables.push(table));
});

/** Opens a session. `deliver` passes the new messages to the agent, and returns their updates. */
async function connect(featureLevel = 3) {
  const engine = { engineVersion: '0.3.0' };
  const request = {
    description: NodeDescription.fromPartial({ featureLevel, engine }),
    sessionId: '',
  };
  const session = new Reader((signal) => world.dispatcher.session(caller, request, signal));
  await settle();
  const { sessionId } = session.last;
  const held = { sessionId, grantKey: '', routesDigest: agent.digest };
  const stream = new Reader((signal) => world.dispatcher.assignments(caller, held, signal));
  const deliver = async (count = Infinity) => {
    for (let i = 0; i < 10; i++) await world.clock.advance(20);
    const messages = stream.messages.splice(0, count);
    for (const message of messages) agent.take(message);
    return messages.flatMap(({ routes }) => routes ?? []);
  };
  return { sessionId, deliver };
}

function route(id: string, label: string) {
  return world.store.update((tx) => {
    const old = tx.get('service', id);
    const spec = withRouting(
      ServiceSpec.fromPartial({ annotations: { name: id } }),
      parseRoutes(label),
    );
    const service = withRouteClaims(
      tx,
      Service.fromPartial({ ...old, id, spec, previousSpec: old?.spec }),
      new Date(0),
    );
    if (old) tx.update('service', service);
    else tx.create('service', service);
  });
}

function certify(id: string, chainPem: string) {
  const certificate = HostCertificate.fromPartial({ id, issued: { pair: { chainPem } } });
  return world.store.update((tx) => tx.create('certificate', certificate));
}

const hosts = () => [...(tables.at(-1)?.hosts.keys() ?? [])].sort();

test('a node gets only the hosts that changed, and no table after the last route', async () => {
  const { deliver } = await connect();
  await deliver();
  assert.deepEqual(tables, [undefined], 'the proxy of a previous run is stopped');
  await route('web', 'a.test:80 b.test:80');
  await deliver();
  await certify('b.test', 'chain');
  const sent = (await deliver()).flatMap((update) => update.hosts);
  assert.deepEqual(
    sent.map(({ host, certificate }) => [host, certificate?.chainPem]),
    [['b.test', 'chain']],
  );
  assert.deepEqual(hosts(), ['a.test', 'b.test']);
  await route('web', 'b.test:80');
  await deliver();
  assert.deepEqual(hosts(), ['b.test']);
  await route('web', '');
  await deliver();
  assert.equal(tables.at(-1), undefined);
});

test('a large table takes effect whole, and a new session does not repeat it', async () => {
  for (const name of 'abc') await certify(`${name}.test`, 'x'.repeat(100_000));
  await route('web', 'a.test:80 b.test:80 c.test:80');
  await settle();
  assert.equal((await (await connect()).deliver(2)).length, 2);
  assert.equal(tables.length, 0);
  await route('web', 'b.test:80 c.test:80');
  await (await connect()).deliver();
  assert.deepEqual(hosts(), ['b.test', 'c.test']);
  assert.deepEqual(await (await connect()).deliver(), []);
});

test('only nodes that match the constraints get keys', async () => {
  await route('web', 'a.test:80');
  const { deliver } = await connect();
  await deliver();
  const spec = { constraints: ['node.labels.edge==true'] };
  await world.store.update((tx) =>
    tx.create('routeConfig', RouteConfig.fromPartial({ id: ROUTE_CONFIG_ID, spec })),
  );
  await deliver();
  assert.equal(tables.at(-1), undefined);
  const labelled = {
    ...world.node('n1'),
    spec: NodeSpec.fromPartial({ annotations: { labels: { edge: 'true' } } }),
  };
  await world.store.update((tx) => tx.update('node', labelled));
  await deliver();
  assert.deepEqual(hosts(), ['a.test']);
});

test('a node of an older release gets no table', async () => {
  await route('web', 'a.test:80');
  assert.deepEqual(await (await connect(2)).deliver(), []);
});

test('old tasks serve on the previous port, unless its restrictions were lifted', async () => {
  const { deliver } = await connect();
  await route('web', 'a.test:80 a.test/admin:81,allow=10.0.0.0/8');
  await route('web', 'a.test:90 a.test/admin:90');
  await deliver();
  assert.deepEqual(
    tables
      .at(-1)
      ?.hosts.get('a.test')
      ?.routes.map(({ previousPort }) => previousPort),
    [80, 0],
  );
});

test("a proxy's error is stored until a heartbeat lacks it", async () => {
  const { sessionId } = await connect();
  world.dispatcher.heartbeat(caller, sessionId, { proxyError: 'port 80 is in use' });
  await world.clock.advance(5_000);
  assert.equal(world.node('n1').proxyError, 'port 80 is in use');
  world.dispatcher.heartbeat(caller, sessionId);
  await settle();
  assert.equal(world.node('n1').proxyError, undefined);
});

test('refused routes are stored within their limits, until a heartbeat lacks them', async () => {
  const { sessionId } = await connect();
  const routes = Array(50).fill({ name: 'a.test', error: 'x'.repeat(900) });
  world.dispatcher.heartbeat(caller, sessionId, { refusedRoutes: { routes } });
  await world.clock.advance(5_000);
  const stored = world.node('n1').refusedRoutes?.routes ?? [];
  assert.equal(stored.length, 10);
  assert.ok(stored.every(({ error }) => error.length < 600));
  world.dispatcher.heartbeat(caller, sessionId);
  await settle();
  assert.equal(world.node('n1').refusedRoutes, undefined);
});

test("the table follows a canary's status, and a stopped service holds nothing", async () => {
  const { deliver } = await connect();
  await route('web', 'a.test:80');
  const spec = {
    annotations: { name: 'web' },
    routing: { routes: parseRoutes('a.test:80') },
    endpoint: { routed: { ports: [80] } },
    canary: { header: 'X', steps: [10, 50] },
    autoscale: { min: 0, max: 2 },
  };
  const assigned = async (phase: Phase, share: number, stopped?: object) => {
    const canaryStatus = { id: 'c', phase, share };
    const candidate = phase === Phase.MEASURING ? { phase: CandidatePhase.CANARY } : undefined;
    const releases = { candidate, rollout: { canary: canaryStatus } };
    const changes = { spec, previousSpec: spec, canaryStatus, releases, stopped };
    await world.store.update((tx) =>
      tx.update('service', Service.fromPartial({ ...tx.get('service', 'web'), ...changes })),
    );
    await deliver();
    return tables.at(-1)?.hosts.get('a.test')?.routes[0] ?? assert.fail('no route');
  };
  const { isSampled, holdsRequests, canaryHeader, split } = await assigned(Phase.MEASURING, 10);
  assert.deepEqual([isSampled, holdsRequests, canaryHeader, split?.share], [true, true, 'X', 10]);
  assert.equal((await assigned(Phase.MEASURING, 50)).split?.share, 50);
  assert.equal((await assigned(Phase.PROMOTED, 50)).split?.isPromoted, true);
  assert.equal((await assigned(Phase.FAILED, 50)).split, undefined);
  assert.equal((await assigned(Phase.FAILED, 50, {})).holdsRequests, false);
});

test('failing routes cause a write only when they change', async () => {
  const { sessionId } = await connect();
  const route = { name: 'a.test', isDown: true, response: '500', taskIds: ['t1'], h2c: false };
  const versions = new Set<unknown>();
  for (let beat = 0; beat < 5; beat++) {
    world.dispatcher.heartbeat(caller, sessionId, { failingRoutes: { routes: [{ ...route }] } });
    await world.clock.advance(5_000);
    versions.add(world.node('n1').meta?.version?.index);
  }
  assert.deepEqual([world.node('n1').failingRoutes, versions.size], [{ routes: [route] }, 1]);
  world.dispatcher.heartbeat(caller, sessionId);
  await settle();
  assert.equal(world.node('n1').failingRoutes, undefined);
});
