import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allocateTask } from '../../../../../manager/workloads/allocator/task.ts';
import {
  attachNetwork,
  detachNetwork,
} from '../../../../../manager/workloads/networks/attachments.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import { Node, type Service } from '../../../../../proto/gen/swarm/objects.ts';
import {
  EndpointSpec_ResolutionMode as Mode,
  type ServiceSpec,
} from '../../../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { addPredefined, controlBench, networkSpec, serviceSpec } from '../../control-fixture.ts';

const onNetwork = (target: string) =>
  serviceSpec('web', { task: { ...serviceSpec('').task, networks: [{ target }] } });
const pool = (subnet: string) => ({ ipam: { configs: [{ subnet }] } });

test('the ingress comes first and networks follow in the default pool', async () => {
  const { control, store } = await controlBench();
  const [ingress] = store.view((tx) => tx.find('network', { name: 'ingress' }));
  assert.equal(ingress?.ipam?.configs[0]?.subnet, '10.255.0.0/16');
  const { network: net } = await control.createNetwork({ spec: networkSpec('net') });
  assert.equal(net.ipam?.configs[0]?.subnet, '10.0.1.0/24');
  assert.equal(net.ipam?.configs[0]?.gateway, '10.0.1.1');
  const vnis = [ingress, net].map((network) => Object.values(network?.driverState?.options ?? {}));
  assert.deepEqual(vnis, [['4096'], ['4097']]);
});

test('a taken name and a taken subnet are refused', async () => {
  const { control } = await controlBench();
  await control.createNetwork({ spec: networkSpec('net', pool('172.30.0.0/16')) });
  await assert.rejects(control.createNetwork({ spec: networkSpec('net') }), {
    code: 'SWM_CONFLICT',
    message: 'network with name net already exists',
  });
  await assert.rejects(control.createNetwork({ spec: networkSpec('two', pool('172.30.5.0/24')) }), {
    code: 'SWM_INVALID_ARGUMENT',
    message: /Pool overlaps with other one on this address space/,
  });
});

test('an overlay whose packets would be too small is not made', async () => {
  const { control, store } = await controlBench();
  const create = (name: string, mtu: string, ipv6Enabled = true) => {
    const driverConfig = { name: 'overlay', options: { 'com.docker.network.driver.mtu': mtu } };
    return control.createNetwork({ spec: networkSpec(name, { driverConfig, ipv6Enabled }) });
  };
  await assert.rejects(create('a', '1300'), /an MTU of 1250 bytes, and IPv6 needs 1280/);
  await assert.rejects(create('a', '100', false), /an MTU of 50 bytes, and IPv4 needs 68/);
  await create('a', '1300', false);
  await create('b', '1330');
  const node = Node.fromPartial({ id: 'six', description: { dataPathAddr: 'fd00::1' } });
  await store.update((tx) => tx.create('node', node));
  await assert.rejects(create('c', '1330'), { hint: /use 1350 or more/ });
});

test('there is one ingress network', async () => {
  const { control } = await controlBench();
  await assert.rejects(control.createNetwork({ spec: networkSpec('second', { ingress: true }) }), {
    code: 'SWM_CONFLICT',
    message: 'ingress network (ingress) is already present',
  });
});

test('a network in use stays', async () => {
  const { control } = await controlBench();
  const { network: net } = await control.createNetwork({ spec: networkSpec('net') });
  const { service } = await control.createService({ spec: onNetwork('net') });
  await assert.rejects(control.removeNetwork({ id: net.id }), {
    code: 'SWM_FAILED_PRECONDITION',
    message: `network ${net.id} is in use by service ${service.id}`,
  });
  await control.removeService({ id: service.id });
  await control.removeNetwork({ id: net.id });
  await assert.rejects(control.removeNetwork({ id: net.id }), {
    code: 'SWM_NOT_FOUND',
    message: `network ${net.id} not found`,
  });
});

test('the ingress network stays while a service publishes a port', async () => {
  const { control, store } = await controlBench();
  const [ingress] = store.view((tx) => tx.find('network', { name: 'ingress' }));
  const endpoint = { ports: [{ targetPort: 80, publishedPort: 8080 }] };
  const { service } = await control.createService({ spec: serviceSpec('web', { endpoint }) });
  await assert.rejects(control.removeNetwork({ id: ingress?.id ?? '' }), {
    message: `ingress network cannot be removed because service ${service.id} depends on it`,
  });
});

test('predefined networks stay', async () => {
  const bench = await controlBench();
  await addPredefined(bench, 'host');
  await assert.rejects(bench.control.removeNetwork({ id: 'host-id' }), {
    code: 'SWM_PERMISSION_DENIED',
    message: 'host is a pre-defined network and cannot be removed',
  });
});

test('a container is attached by a task of its own, until its node detaches it', async () => {
  const { control, context, store } = await controlBench();
  const { network: net } = await control.createNetwork({
    spec: networkSpec('net', { attachable: true }),
  });
  const config = { target: 'net', aliases: ['db'], addresses: [] };
  const request = { containerId: 'c1', config };
  const id = await attachNetwork(context, 'node1', request);
  const task = store.view((tx) => tx.get('task', id));
  assert.equal(task?.nodeId, 'node1');
  assert.equal(task?.status?.state, TaskState.NEW);
  assert.equal(task?.spec?.networks[0]?.target, net.id);
  assert.deepEqual(task?.spec?.networks[0]?.aliases, ['db']);
  await assert.rejects(control.removeNetwork({ id: net.id }), {
    message: `network ${net.id} is in use by task ${id}`,
    hint: 'Stop or disconnect container c1 on node node1.',
  });
  await assert.rejects(detachNetwork(context, 'node2', id), { code: 'SWM_PERMISSION_DENIED' });
  await detachNetwork(context, 'node1', id);
  await assert.rejects(detachNetwork(context, 'node1', id), { code: 'SWM_NOT_FOUND' });
  await control.removeNetwork({ id: net.id });
});

test('a node that attaches a container again has lost the attachment before', async () => {
  const { control, context, store } = await controlBench();
  await control.createNetwork({ spec: networkSpec('net', { attachable: true }) });
  const at = (...addresses: string[]) => ({ target: 'net', aliases: [], addresses });
  const request = { containerId: 'c1', config: at('10.0.1.9') };
  const lost = await attachNetwork(context, 'node1', request);
  const others = [
    await attachNetwork(context, 'node1', { containerId: 'c2', config: at() }),
    await attachNetwork(context, 'node2', { containerId: 'c1', config: at() }),
  ];
  const again = await attachNetwork(context, 'node1', request);
  assert.notEqual(again, lost, 'a late detach of the lost one must not hit it');
  const ids = store.view((tx) => [...tx.all('task')].map(({ id }) => id));
  assert.deepEqual(ids.sort(), [again, ...others].sort());
});

test('a container is told at once which address it cannot have', async () => {
  const { control, context } = await controlBench();
  await control.createNetwork({ spec: networkSpec('net', { attachable: true }) });
  const { service } = await control.createService({ spec: onNetwork('net') });
  const attach = (address: string) => {
    const config = { target: 'net', aliases: [], addresses: [address] };
    return attachNetwork(context, 'node1', { containerId: 'c1', config });
  };
  await assert.rejects(attach('10.0.1.2'), {
    code: 'SWM_CONFLICT',
    message: `address 10.0.1.2 on network net is already in use by service web (${service.id})`,
  });
  await assert.rejects(attach('10.9.9.9'), {
    code: 'SWM_INVALID_ARGUMENT',
    message: 'address 10.9.9.9 is not in network net, whose subnets are 10.0.1.0/24',
  });
});

test('… and that a network is full, and which container has an address', async () => {
  const { control, context, store } = await controlBench();
  await control.createNetwork({
    spec: networkSpec('net', { attachable: true, ...pool('10.9.0.0/30') }),
  });
  const attach = (containerId: string, ...addresses: string[]) =>
    attachNetwork(context, 'node1', {
      containerId,
      config: { target: 'net', aliases: [], addresses },
    });
  const id = await attach('c1');
  await store.update((tx) => tx.update('task', allocateTask(tx, tx.get('task', id)!)));
  await assert.rejects(attach('c2'), {
    code: 'SWM_RESOURCE_EXHAUSTED',
    message: 'no available IPv4 addresses on network net: all of 10.9.0.0/30 are in use',
  });
  await assert.rejects(attach('c2', '10.9.0.2'), {
    message: 'address 10.9.0.2 on network net is already in use by container c1 on node node1',
  });
  // What it had before is free for it.
  await attach('c1');
});

test('a service has the virtual address that was chosen, through updates and back', async () => {
  const { control } = await controlBench();
  await control.createNetwork({ spec: networkSpec('net') });
  await control.createNetwork({
    spec: networkSpec('bridged', { driverConfig: { name: 'bridge' } }),
  });
  const at = (address: string, target = 'net', name = 'web') =>
    serviceSpec(name, {
      task: {
        ...serviceSpec('').task,
        networks: [{ target, driverAttachmentOpts: { 'swarm.virtual-ip': address } }],
      },
    });
  const addresses = ({ endpoint }: Service) => endpoint?.virtualIps.map(({ addr }) => addr);
  const { service: created } = await control.createService({ spec: at('10.0.1.50') });
  assert.deepEqual(addresses(created), ['10.0.1.50/24']);
  const { id } = created;
  const update = (spec: ServiceSpec, last: Service, rollback = false) =>
    control.updateService({
      serviceId: id,
      version: last.meta?.version,
      spec,
      rollback: rollback ? Rollback.PREVIOUS : Rollback.NONE,
    });
  const { service: same } = await update({ ...at('10.0.1.50'), mode: created.spec?.mode }, created);
  assert.deepEqual(addresses(same), ['10.0.1.50/24']);
  const { service: other } = await update(at('10.0.1.60'), same);
  assert.deepEqual(addresses(other), ['10.0.1.60/24']);
  assert.deepEqual(addresses((await update(at('10.0.1.60'), other, true)).service), [
    '10.0.1.50/24',
  ]);
  await assert.rejects(control.createService({ spec: at('10.0.1.50', 'net', 'api') }), {
    code: 'SWM_CONFLICT',
    message: `address 10.0.1.50 on network net is already in use by service web (${id})`,
  });
  await assert.rejects(
    control.createService({ spec: at('10.9.1.50', 'net', 'api') }),
    /is not in network net/,
  );
  await assert.rejects(control.createService({ spec: at('x', 'net', 'api') }), /invalid address x/);
  const withoutOne = {
    ...at('10.0.1.70', 'net', 'api'),
    endpoint: { mode: Mode.DNSRR, ports: [] },
  };
  for (const spec of [withoutOne, at('10.0.1.70', 'bridged', 'api')]) {
    await assert.rejects(control.createService({ spec }), /where the service has no VIP/);
  }
});

test('containers attach to attachable networks only', async () => {
  const { control, context } = await controlBench();
  await control.createNetwork({ spec: networkSpec('net') });
  const attach = (target: string) =>
    attachNetwork(context, 'n', {
      containerId: 'c',
      config: { target, aliases: [], addresses: [] },
    });
  await assert.rejects(attach('net'), {
    code: 'SWM_PERMISSION_DENIED',
    message: 'network net not manually attachable',
  });
  await assert.rejects(attach('nope'), {
    code: 'SWM_NOT_FOUND',
    message: 'network nope not found',
  });
});

test('a container attaches to an encrypted network where the kernel can encrypt', async () => {
  const { control, context, store } = await controlBench();
  const driverConfig = { name: 'overlay', options: { encrypted: '' } };
  await control.createNetwork({ spec: networkSpec('secret', { attachable: true, driverConfig }) });
  await store.update((tx) => {
    tx.create(
      'node',
      Node.fromPartial({ id: 'able', description: { espNonce: Buffer.alloc(16) } }),
    );
    tx.create('node', Node.fromPartial({ id: 'unable', description: {} }));
  });
  const config = { target: 'secret', aliases: [], addresses: [] };
  const attach = (nodeId: string) => attachNetwork(context, nodeId, { containerId: 'c', config });
  await attach('able');
  await assert.rejects(
    attach('unable'),
    /network secret is encrypted, and the kernel of this node/,
  );
});

test('only the ingress network is enlarged, and only by a free IPv4 subnet', async () => {
  const { control, store } = await controlBench();
  const id = store.view((tx) => tx.find('network', { name: 'ingress' }))[0]?.id ?? '';
  const { network: app } = await control.createNetwork({ spec: networkSpec('app') });
  await assert.rejects(control.enlargeNetwork({ id: app.id, subnet: '' }), /only the ingress/);
  const refusals = {
    '10.0.0.0/16': /overlaps/,
    'fd00::/64': /IPv4/,
    '127.0.0.0/16': /loopback/,
    big: /CIDR/,
  };
  for (const [subnet, reason] of Object.entries(refusals)) {
    await assert.rejects(control.enlargeNetwork({ id, subnet }), reason);
  }
  const { network } = await control.enlargeNetwork({ id, subnet: '' });
  assert.deepEqual(
    network.ipam?.configs.map(({ subnet }) => subnet),
    ['10.255.0.0/16', '10.1.0.0/16'],
  );
});
