import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import type { NetworkConfig, NetworkView } from '../../../../netdriver/index.ts';
import { addPredefined } from '../../manager/control-fixture.ts';
import { type ApiBench, apiBench, setLevel } from './bench.ts';
import { localNetwork } from './fake-netdriver.ts';

const OVERLAY = { Name: 'ov1', Driver: 'overlay', Attachable: true, Labels: { a: 'b' } };

function present(id: string, name: string): NetworkConfig {
  return {
    ...localNetwork(id, name),
    driver: 'overlay',
    subnets: [{ subnet: '10.0.1.0/24', gateway: '10.0.1.1/24', vni: 4097 }],
  };
}

function view(config: NetworkConfig): NetworkView {
  return {
    config,
    containers: {
      c1: {
        name: 'web.1.x',
        endpointId: 'e1',
        macAddress: '02:42:0a:00:01:03',
        ipv6Address: '',
        ipv4Address: '10.0.1.3/24',
      },
    },
    peers: [{ name: 'abc', ip: '10.1.0.1' }],
    services: [
      {
        name: 'web',
        virtualIp: '10.0.1.2',
        ports: ['Target: 80, Publish: 8080'],
        localLBIndex: 256,
        tasks: [{ name: 'web.1.x', endpointId: 'e1', endpointIp: '10.0.1.3', hostIp: '10.1.0.1' }],
      },
      // Containers by hand.
      { name: '', virtualIp: '', ports: [], localLBIndex: 0, tasks: [] },
    ],
  };
}

async function names({ call }: ApiBench, filters: object = {}): Promise<string[]> {
  const query = encodeURIComponent(JSON.stringify(filters));
  const { json } = await call('GET', `/networks?filters=${query}`);
  return json.map((network: { Name: string }) => network.Name).sort();
}

test('the list has the networks of the node and of the swarm', async () => {
  const bench = await apiBench();
  await addPredefined(bench.control, 'host');
  const created = await bench.call('POST', '/v1.50/networks/create', OVERLAY);
  assert.deepEqual([created.status, created.json.Warning], [201, '']);
  assert.deepEqual(await names(bench), ['bridge', 'host', 'ingress', 'none', 'ov1']);
  assert.deepEqual(await names(bench, { scope: { swarm: true } }), ['ingress', 'ov1']);
  assert.deepEqual(await names(bench, { driver: { overlay: true } }), ['ingress', 'ov1']);
  assert.deepEqual(await names(bench, { type: { custom: true } }), ['ingress', 'ov1']);
  assert.deepEqual(await names(bench, { label: { 'a=b': true } }), ['ov1']);
  assert.deepEqual(await names(bench, { name: { in: true } }), ['ingress']);
  assert.deepEqual(await names(bench, { dangling: { true: true } }), ['ingress', 'ov1']);
  assert.equal((await bench.call('GET', '/networks/')).status, 200);
});

test('the list survives the loss of the leader', async () => {
  const bench = await apiBench();
  bench.manager.failure = new SwarmError('SWM_NO_LEADER', 'none');
  assert.deepEqual(await names(bench), ['bridge', 'host', 'ingress', 'none']);
});

test('inspecting: by id, name, prefix and scope', async () => {
  const bench = await apiBench();
  const { json: created } = await bench.call('POST', '/networks/create', OVERLAY);
  for (const ref of [created.Id, 'ov1', created.Id.slice(0, 9), 'ov1?scope=swarm']) {
    const { json } = await bench.call('GET', `/networks/${ref}`);
    assert.equal(json.Id, created.Id);
    assert.equal(json.Scope, 'swarm');
    assert.equal(json.Attachable, true);
    assert.equal(json.IPAM.Config[0].Subnet, '10.0.1.0/24');
    assert.deepEqual(json.Containers, {});
    assert.equal(json.Peers, undefined);
  }
  await addPredefined(bench.control, 'host');
  const { json: host } = await bench.call('GET', '/networks/host?scope=swarm');
  assert.deepEqual([host.Id, host.Driver], ['host-id', 'host']);
  assert.equal((await bench.call('GET', '/networks/host')).json.Scope, 'local');
  assert.equal((await bench.call('GET', '/networks/host-id')).json.Scope, 'swarm');
  const wrong = await bench.call('GET', '/networks/ov1?scope=local');
  assert.deepEqual([wrong.status, wrong.json.message], [404, 'network ov1 not found']);
});

test('inspecting tells how full the subnet is', async () => {
  const bench = await apiBench();
  await bench.call('POST', '/networks/create', OVERLAY);
  const usage = async () => {
    const { json } = await bench.call('GET', '/networks/ov1');
    return json.Status.IPAM.Subnets['10.0.1.0/24'];
  };
  const before = await usage();
  await bench.call('POST', '/services/create', {
    Name: 'web',
    TaskTemplate: { ContainerSpec: { Image: 'x' }, Networks: [{ Target: 'ov1' }] },
  });
  const after = await usage();
  assert.equal(after.IPsInUse, before.IPsInUse + 1);
  assert.equal(after.IPsInUse + after.DynamicIPsAvailable, 254);
  assert.equal(after.Addresses, undefined);
  const { json } = await bench.call('GET', '/networks/ov1?verbose=true');
  const [, vip] = json.Status.IPAM.Subnets['10.0.1.0/24'].Addresses;
  assert.deepEqual([vip.Address, vip.Kind, vip.Name], ['10.0.1.2', 'service', 'web']);
});

test('inspecting where the network is present shows its endpoints, and services if asked', async () => {
  const bench = await apiBench();
  const { json: created } = await bench.call('POST', '/networks/create', OVERLAY);
  bench.node.drivers.views.set(created.Id, view(present(created.Id, 'ov1')));
  const { json } = await bench.call('GET', '/networks/ov1');
  assert.deepEqual(json.Containers.c1, {
    Name: 'web.1.x',
    EndpointID: 'e1',
    MacAddress: '02:42:0a:00:01:03',
    IPv4Address: '10.0.1.3/24',
    IPv6Address: '',
  });
  assert.deepEqual(json.Peers, [{ Name: 'abc', IP: '10.1.0.1' }]);
  assert.equal(json.Services, undefined);
  const { json: verbose } = await bench.call('GET', '/networks/ov1?verbose=true');
  assert.equal(verbose.Services[''].VIP, '');
  assert.deepEqual(verbose.Services.web, {
    VIP: '10.0.1.2',
    Ports: ['Target: 80, Publish: 8080'],
    LocalLBIndex: 256,
    Tasks: [
      {
        Name: 'web.1.x',
        EndpointID: 'e1',
        EndpointIP: '10.0.1.3',
        Info: { 'Host IP': '10.1.0.1' },
      },
    ],
  });
});

test('a worker knows the overlays that are present, and makes none', async () => {
  const bench = await apiBench({ swarm: false });
  bench.node.become({ localNodeState: 'active', role: 'worker' }, undefined);
  bench.node.drivers.present.push(present('netaaaaaaaaaaaaaaaaaaaaaa', 'ov1'));
  assert.deepEqual(await names(bench, { scope: { swarm: true } }), ['ov1']);
  assert.equal((await bench.call('GET', '/networks/neta')).json.Scope, 'swarm');
  const refused = await bench.call('POST', '/networks/create', { Name: 'x', Driver: 'overlay' });
  assert.deepEqual(
    [refused.status, refused.json.message],
    [
      403,
      'Cannot create a multi-host network from a worker node. Please create the network from a manager node.',
    ],
  );
  assert.equal((await bench.call('DELETE', '/networks/ov1')).status, 503);
  // A network that this node has never seen is for the managers to find.
  await bench.call('POST', '/networks/far/connect', { Container: 'c1' });
  assert.deepEqual(bench.node.engine.calls, ['connect far c1 {}']);
});

test('an overlay needs a swarm', async () => {
  const { call } = await apiBench({ swarm: false });
  const { status, json } = await call('POST', '/networks/create', { Name: 'x', Driver: 'overlay' });
  assert.equal(status, 503);
  assert.match(json.message, /Use "docker swarm init"/);
});

test('local networks are made and removed with events', async () => {
  const bench = await apiBench({ swarm: false });
  const created = await bench.call('POST', '/networks/create', {
    Name: 'lan',
    IPAM: {
      Driver: 'default',
      Options: {},
      Config: [{ Subnet: '10.9.0.0/24', Gateway: '10.9.0.1' }],
    },
    Labels: { x: 'y' },
  });
  assert.equal(created.status, 201);
  const { json } = await bench.call('GET', '/networks/lan');
  assert.equal(json.Scope, 'local');
  assert.deepEqual(json.IPAM.Config, [{ Subnet: '10.9.0.0/24', Gateway: '10.9.0.1' }]);
  const removed = await bench.call('DELETE', '/networks/lan');
  assert.deepEqual([removed.status, removed.text], [204, '']);
  const until = Date.now() / 1_000;
  const { text } = await bench.call('GET', `/events?since=1&until=${until}`);
  const actions = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).Action);
  assert.deepEqual(actions, ['create', 'destroy']);
});

test('names that are taken, predefined or wrong are refused', async () => {
  const bench = await apiBench();
  const refusal = async (body: object) => {
    const { status, json } = await bench.call('POST', '/networks/create', body);
    return [status, json.message];
  };
  assert.deepEqual(await refusal({ Name: 'ingress' }), [
    409,
    'network with name ingress already exists',
  ]);
  assert.deepEqual(await refusal({ Name: 'host', Driver: 'overlay' }), [
    409,
    'network with name host already exists',
  ]);
  assert.deepEqual(await refusal({ Name: 'bridge' }), [
    409,
    'network with name bridge already exists',
  ]);
  const [status, message] = await refusal({ Name: 'lan', Driver: 'macvlan', Scope: 'swarm' });
  assert.equal(status, 400);
  assert.match(message, /desc = network driver "macvlan" is not supported in swarm mode/);
  assert.equal((await refusal({ Name: '' }))[0], 400);
  assert.equal((await refusal({ Name: 'm', Driver: 'macvlan' }))[0], 404);
  assert.equal((await refusal({ Name: 'h', Driver: 'host' }))[0], 403);
  const IPAM = { Driver: 'dhcp' };
  assert.deepEqual(await refusal({ Name: 'd', IPAM }), [404, 'plugin "dhcp" not found']);
  assert.deepEqual((await refusal({ ...OVERLAY, IPAM }))[0], 400);
  const operated = { Name: 'c', ConfigOnly: true, Internal: true };
  assert.match((await refusal(operated))[1], /^configuration network can only contain/);
  for (const Driver of ['overlay', 'bridge']) {
    const neither = await refusal({ Name: 'v', Driver, EnableIPv4: false });
    assert.deepEqual(neither, [400, 'IPv4 or IPv6 must be enabled']);
  }
  assert.deepEqual(await refusal({ ...OVERLAY, Name: 'i2', Ingress: true, Attachable: false }), [
    409,
    'rpc error: code = AlreadyExists desc = ingress network (ingress) is already present',
  ]);
});

test('a network that only holds settings is neither an overlay nor pruned', async () => {
  const bench = await apiBench();
  const settings = { Name: 'settings', Driver: 'overlay', ConfigOnly: true, Options: { a: 'b' } };
  assert.equal((await bench.call('POST', '/networks/create', settings)).status, 201);
  const { json } = await bench.call('GET', '/networks/settings');
  assert.deepEqual([json.ConfigOnly, json.Driver, json.Scope], [true, 'null', 'local']);
  const pruned = await bench.call('POST', '/networks/prune');
  assert.equal(pruned.json.NetworksDeleted.includes('settings'), false);
  const from = { Name: 'lan', ConfigFrom: { Network: 'settings' } };
  assert.equal((await bench.call('POST', '/networks/create', from)).status, 201);
  assert.equal((await bench.call('GET', '/networks/lan')).json.ConfigFrom.Network, 'settings');
});

test('a network in use stays', async () => {
  const bench = await apiBench();
  await bench.call('POST', '/networks/create', OVERLAY);
  await bench.call('POST', '/services/create', {
    Name: 'web',
    TaskTemplate: { ContainerSpec: { Image: 'x' }, Networks: [{ Target: 'ov1' }] },
  });
  const refused = await bench.call('DELETE', '/networks/ov1');
  assert.equal(refused.status, 400);
  assert.match(
    refused.json.message,
    /^rpc error: code = FailedPrecondition desc = network \w+ is in use by service/,
  );
  await addPredefined(bench.control, 'host');
  for (const [ref, name] of [
    ['none', 'none'],
    ['host', 'host'],
    ['host-id', 'host'],
  ]) {
    const { status, json } = await bench.call('DELETE', `/networks/${ref}`);
    const message = `${name} is a pre-defined network and cannot be removed`;
    assert.deepEqual([status, json.message], [403, message]);
  }
});

test('pruning removes what nobody uses', async () => {
  const bench = await apiBench();
  for (const Name of ['lone', 'kept']) {
    await bench.call('POST', '/networks/create', { ...OVERLAY, Name, Labels: { [Name]: '' } });
  }
  bench.node.drivers.networks.push(localNetwork('d'.repeat(64), 'lan'));
  bench.node.drivers.networks.push(localNetwork('e'.repeat(64), 'busy'));
  bench.node.drivers.views.set('e'.repeat(64), view(localNetwork('e'.repeat(64), 'busy')));
  const filters = encodeURIComponent('{"label!":{"kept":true}}');
  const { json } = await bench.call('POST', `/networks/prune?filters=${filters}`);
  assert.deepEqual(json.NetworksDeleted.sort(), ['lan', 'lone']);
  assert.deepEqual(await names(bench, { type: { custom: true } }), ['busy', 'ingress', 'kept']);
});

test('connect and disconnect name the network by id', async () => {
  const bench = await apiBench();
  const { json } = await bench.call('POST', '/networks/create', OVERLAY);
  const settings = { Aliases: ['a1'], IPAMConfig: { IPv4Address: '10.0.1.9' } };
  const body = { Container: 'c1', EndpointConfig: settings };
  assert.equal((await bench.call('POST', '/networks/ov1/connect', body)).status, 200);
  await bench.call('POST', '/networks/ov1/disconnect', { Container: 'c1', Force: true });
  assert.deepEqual(bench.node.engine.calls, [
    `connect ${json.Id} c1 ${JSON.stringify(settings)}`,
    `disconnect ${json.Id} c1`,
  ]);
  const missing = await bench.call('POST', '/networks/nope/connect', body);
  assert.deepEqual([missing.status, missing.json.message], [404, 'network nope not found']);
});

test('a network of the swarm takes its settings from one of this node', async () => {
  const bench = await apiBench();
  await setLevel(bench, 4);
  const subnet = { subnet: '10.8.0.0/24', gateway: '10.8.0.9' };
  const settings = { subnets: [subnet], labels: { b: 'c' }, options: { encrypted: '' } };
  bench.node.drivers.networks.push({
    ...localNetwork('s', 'settings'),
    ...settings,
    configOnly: true,
  });
  const from = (Network: string) => ({ ConfigFrom: { Network }, Name: 'ov1', Driver: 'overlay' });
  const { status } = await bench.call('POST', '/networks/create', from('settings'));
  assert.equal(status, 201);
  const { json } = await bench.call('GET', '/networks/ov1');
  assert.deepEqual(json.IPAM.Config, [{ Subnet: subnet.subnet, Gateway: subnet.gateway }]);
  assert.deepEqual([json.Labels, json.Options.encrypted], [settings.labels, '']);
  assert.deepEqual(json.ConfigFrom, { Network: 'settings' });
  const missing = await bench.call('POST', '/networks/create', { ...from('nope'), Name: 'ov2' });
  assert.deepEqual(
    [missing.status, missing.json.message],
    [404, 'configuration network "nope" does not exist'],
  );
});

test('options without effect are accepted, and the warning says what happens', async () => {
  const bench = await apiBench();
  const cases = [
    [{ Driver: 'overlay', Options: { encrypted: 'false' } }, /turns encryption on/],
    [
      { Driver: 'overlay', Options: { 'com.docker.network.bridge.enable_icc': 'false' } },
      /containers on this overlay can reach each other/,
    ],
    [{ Options: { encrypted: '' } }, /traffic on this bridge is not encrypted/],
    [{ Driver: 'bridge', Scope: 'swarm', Options: { encrypted: '' } }, /is not encrypted/],
    [{ Driver: 'bridge', Scope: 'swarm', EnableIPv6: true }, /--ipv6 is ignored/],
    [{ Scope: 'global' }, /the scope is local/],
    [{ Driver: 'overlay', Options: { encrypted: '' } }, /^$/],
  ] as const;
  for (const [index, [body, warning]] of cases.entries()) {
    const { status, json } = await bench.call('POST', '/networks/create', {
      Name: `net${index}`,
      ...body,
    });
    assert.equal(status, 201, json.message);
    assert.match(json.Warning, warning);
  }
});

test('a forced disconnect of the load balancer that inspect lists succeeds, also after it has left', async () => {
  const { call, node } = await apiBench();
  const { Id } = (await call('POST', '/networks/create', OVERLAY)).json;
  const { containers, ...rest } = view(present(Id, 'ov1'));
  const loadBalancer = { ...containers['c1']!, name: 'ov1-endpoint' };
  node.drivers.views.set(Id, { ...rest, containers: { ...containers, 'lb-ov1': loadBalancer } });
  node.engine.disconnectNetwork = () =>
    Promise.reject(new SwarmError('SWM_NOT_FOUND', 'No such container'));
  const disconnect = async (Container: string, Force: boolean) =>
    (await call('POST', '/networks/ov1/disconnect', { Container, Force })).status;
  assert.equal(await disconnect('ov1-endpoint', false), 404);
  assert.equal(await disconnect('other-endpoint', true), 404);
  assert.equal(await disconnect('ov1-endpoint', true), 200);
  assert.deepEqual(Object.keys((await call('GET', '/networks/ov1')).json.Containers), ['c1']);
  node.drivers.views.delete(Id);
  assert.equal(await disconnect('ov1-endpoint', true), 200);
});
