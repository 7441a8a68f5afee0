import assert from 'node:assert/strict';
import { test } from 'node:test';
import { publishedOn } from '../../../../../common/edge/published-ports.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { GrantVerifier } from '../../../../../common/system/crypto/grants.ts';
import {
  GRANT_KEY_PERIOD_MS,
  GrantKeyRotator,
} from '../../../../../manager/nodes/dispatcher/assignments/grant-keys.ts';
import type {
  AssignmentsMessage,
  SessionMessage,
} from '../../../../../proto/gen/swarm/dispatcher.ts';
import { Network, Service, type Task } from '../../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { settle } from '../../../../support/virtual-clock.ts';
import { type Harness, harness, Reader } from './harness.ts';
import { node, task } from './objects.ts';

const ingress = Network.fromPartial({ id: 'ingress', spec: { ingress: true } });
const ports = [{ publishedPort: 80, targetPort: 8080 }];
const endpoint = { ports, virtualIps: [{ networkId: 'ingress', addr: '10.0.0.2/24' }] };
const caller = { nodeId: 'n1', addr: '' };

function attached(id: string, address: string, state = TaskState.ASSIGNED): Task {
  const networks = [{ network: ingress, addresses: [address], aliases: ['www'] }];
  return task(id, 'n1', { networks, endpoint, status: { state } });
}

/** A dispatcher with keys, one node and the service that the tasks are of. */
async function worldWith(tasks: Task[]) {
  const world = await harness([
    node('n1', { attachments: [{ network: ingress, addresses: ['10.0.0.9/24'] }] }),
  ]);
  await world.store.update((tx) =>
    tx.create('service', Service.fromPartial({ id: 'service', endpoint })),
  );
  await world.put({ tasks });
  const components = { ...world, random: seededRandom(3), logger: silentLogger };
  const rotator = runnerOf(GrantKeyRotator, { ...components, clusterId: 'cluster' });
  await rotator.start();
  await world.dispatcher.start();
  return { world, rotator };
}

async function sessionOf(world: Harness): Promise<Reader<SessionMessage>> {
  const reader = new Reader((signal) =>
    world.dispatcher.session(caller, { description: undefined, sessionId: '' }, signal),
  );
  await settle();
  return reader;
}

async function assignmentsOf(world: Harness, sessionId: string, grantKey = '') {
  const request = { sessionId, grantKey };
  const reader = new Reader<AssignmentsMessage>((signal) =>
    world.dispatcher.assignments(caller, request, signal),
  );
  await settle();
  return reader;
}

function grantsIn({ changes }: AssignmentsMessage): Buffer[] {
  return changes.flatMap(({ assignment }) =>
    assignment?.item?.$case === 'task'
      ? assignment.item.task.networks.map((attachment) => attachment.grant)
      : [],
  );
}

test('a node can prove to others what it was assigned, with the keys that all are told', async () => {
  const { world, rotator } = await worldWith([attached('t1', '10.0.0.3/24')]);
  const session = await sessionOf(world);
  const verifier = new GrantVerifier(session.last.grantKeys);
  const [grant = Buffer.alloc(0)] = grantsIn(
    (await assignmentsOf(world, session.last.sessionId)).last,
  );
  const { version, ...said } = verifier.open(grant);
  assert.ok(version > 0);
  assert.deepEqual(said, {
    networkId: 'ingress',
    nodeId: 'n1',
    address: '10.0.0.3',
    taskId: 't1',
    service: {
      id: 'service',
      name: 'web',
      taskName: 'web.1.t1',
      virtualIp: '10.0.0.2',
      aliases: ['www'],
      ingressPorts: [
        {
          name: '',
          protocol: 0,
          publishedPort: 80,
          targetPort: 8080,
          snat: false,
          on: [],
          preferLocal: false,
          proxyProtocol: 0,
        },
      ],
      ingressPortsOn: [],
      ingressPortsProxied: [],
      restrictedPorts: [],
      routedPorts: [],
      specVersion: undefined,
      includeUnready: false,
      restrictions: undefined,
    },
  });
  const own = verifier.open(session.last.node?.attachments[0]?.grant ?? Buffer.alloc(0));
  assert.deepEqual([own.address, own.taskId, own.service], ['10.0.0.9', '', undefined]);
  await Promise.all([rotator.stop(), world.dispatcher.stop()]);
});

test('on a network of IPv6 alone a grant has the numbers of addresses', async () => {
  const configs = [{ subnet: 'fd00:1::/64' }];
  const six = Network.fromPartial({ id: 'six', spec: { ipv4Disabled: true }, ipam: { configs } });
  const virtualIps = [{ networkId: 'six', addr: 'fd00:1::2/64' }];
  const networks = [{ network: six, addresses: ['fd00:1::15/64'] }];
  const own = { spec: undefined, ports: [], virtualIps };
  const status = { state: TaskState.ASSIGNED };
  const { world, rotator } = await worldWith([
    task('t1', 'n1', { networks, endpoint: own, status }),
  ]);
  await world.store.update((tx) => {
    const service = tx.get('service', 'service');
    assert.ok(service);
    tx.update('service', { ...service, endpoint: own });
  });
  const session = await sessionOf(world);
  const [grant] = grantsIn((await assignmentsOf(world, session.last.sessionId)).last);
  const said = new GrantVerifier(session.last.grantKeys).open(grant as Buffer);
  assert.deepEqual([said.address, said.service?.virtualIp], ['0.0.0.21', '0.0.0.2']);
  await Promise.all([rotator.stop(), world.dispatcher.stop()]);
});

test('a port that the service has given up is granted no more', async () => {
  const { world, rotator } = await worldWith([attached('t1', '10.0.0.3/24')]);
  await world.store.update((tx) => {
    const service = tx.get('service', 'service');
    assert.ok(service);
    tx.update('service', { ...service, endpoint: { spec: undefined, ports: [], virtualIps: [] } });
  });
  const session = await sessionOf(world);
  const [grant] = grantsIn((await assignmentsOf(world, session.last.sessionId)).last);
  const { service } = new GrantVerifier(session.last.grantKeys).open(grant as Buffer);
  assert.deepEqual([service?.virtualIp, service?.ingressPorts], ['', []]);
  await Promise.all([rotator.stop(), world.dispatcher.stop()]);
});

test('a port on some addresses is granted where an earlier release does not look', async () => {
  const open = { name: '', protocol: 0, targetPort: 80, publishedPort: 80, publishMode: 0 };
  const somewhere = { spec: undefined, ports: [publishedOn(open, ['10.9.0.1'])], virtualIps: [] };
  const attachedTask = { ...attached('t1', '10.0.0.3/24'), endpoint: somewhere };
  const { world, rotator } = await worldWith([attachedTask]);
  await world.store.update((tx) => {
    const service = tx.get('service', 'service');
    assert.ok(service);
    tx.update('service', { ...service, endpoint: somewhere });
  });
  const session = await sessionOf(world);
  const [grant] = grantsIn((await assignmentsOf(world, session.last.sessionId)).last);
  const { service } = new GrantVerifier(session.last.grantKeys).open(grant as Buffer);
  assert.deepEqual(service?.ingressPorts, []);
  assert.deepEqual(service?.ingressPortsOn, [
    {
      name: '',
      protocol: 0,
      targetPort: 80,
      publishedPort: 80,
      snat: false,
      on: ['10.9.0.1'],
      preferLocal: false,
      proxyProtocol: 0,
    },
  ]);
  await Promise.all([rotator.stop(), world.dispatcher.stop()]);
});

test('what a node holds is not signed again before the key is another one', async () => {
  const { world, rotator } = await worldWith([
    attached('old', '10.0.0.3/24', TaskState.RUNNING),
    attached('new', '10.0.0.4/24'),
  ]);
  let session = await sessionOf(world);
  const signing = () => (session.last.grantKeys[1] as Buffer).toString('base64');
  const signed = async (key: string) =>
    grantsIn((await assignmentsOf(world, session.last.sessionId, key)).last).filter(
      ({ length }) => length > 0,
    ).length;
  assert.equal(await signed(''), 2);
  assert.equal(await signed(signing()), 1);
  const before = signing();
  const [next] = session.last.espKeys;
  await world.clock.advance(GRANT_KEY_PERIOD_MS + 1_000);
  session = await sessionOf(world);
  assert.notEqual(signing(), before);
  // Those of encrypted networks take the same turns.
  assert.deepEqual(session.last.espKeys[1], next);
  assert.equal(await signed(before), 2);
  await Promise.all([rotator.stop(), world.dispatcher.stop()]);
});

test('a key is known before it signs, and believed for a period after', async () => {
  const { world, rotator } = await worldWith([]);
  const keys = () =>
    world.store.view((tx) => tx.get('cluster', 'cluster')?.grantKeys ?? []).map(({ seed }) => seed);
  const [next, signing] = keys();
  await world.clock.advance(GRANT_KEY_PERIOD_MS);
  assert.deepEqual(keys().slice(1), [next, signing]);
  await world.clock.advance(GRANT_KEY_PERIOD_MS);
  assert.equal(keys().length, 3);
  assert.equal(keys()[2], next);
  await Promise.all([rotator.stop(), world.dispatcher.stop()]);
});

test('the attachments of a node are signed once for each key', async () => {
  const { world, rotator } = await worldWith([]);
  let session = await sessionOf(world);
  const grant = () => session.last.node?.attachments[0]?.grant;
  const first = grant();
  await world.store.update((tx) => {
    const cluster = tx.get('cluster', 'cluster');
    assert.ok(cluster);
    tx.update('cluster', { ...cluster, vxlanUdpPort: 4790 });
  });
  await world.clock.advance(5_000);
  assert.equal(session.last.vxlanUdpPort, 4790);
  assert.equal(grant(), first);
  await world.clock.advance(GRANT_KEY_PERIOD_MS);
  session = await sessionOf(world);
  assert.notDeepEqual(grant(), first);
  await Promise.all([rotator.stop(), world.dispatcher.stop()]);
});
