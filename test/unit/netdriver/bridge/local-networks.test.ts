import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, describe, test } from 'node:test';
import * as is from '../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../common/system/storage/stored-format.ts';
import { StateFile } from '../../../../netdriver/base/state-file.ts';
import {
  LOCAL_NETWORKS_FORMAT,
  LocalNetworks,
} from '../../../../netdriver/bridge/local-networks.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { FakeKernel } from '../support/fake-kernel.ts';

const folder = mkdtempSync(`${tmpdir()}/local-networks-`);
let files = 0;
after(() => rmSync(folder, { recursive: true }));

async function networksOn(kernel: FakeKernel, path = `${folder}/${files++}/networks.json`) {
  const networks = new LocalNetworks({
    kernel,
    clock: new VirtualClock(),
    random: seededRandom(files),
    file: new StateFile(path, LOCAL_NETWORKS_FORMAT),
  });
  await networks.start(new Set());
  return { networks, path };
}

const spec = (name: string, subnet?: string) => ({
  name,
  driver: 'bridge' as const,
  subnets: subnet ? [{ subnet }] : [],
  internal: false,
  attachable: false,
  options: {},
  labels: {},
});

describe('local networks', () => {
  test('one over a limit is refused, and not kept', async () => {
    const { networks } = await networksOn(new FakeKernel());
    const labels = { a: 'x'.repeat(300_000) };
    await assert.rejects(networks.create({ ...spec('a'), labels }), /network: .* limit of 262144 /);
    await assert.rejects(networks.create(spec('n'.repeat(256))), /Name: 256 .* limit of 255 /);
    assert.equal(networks.list().length, 3);
  });

  test('three are there from the start, and all survive a restart', async () => {
    const kernel = new FakeKernel();
    const { networks, path } = await networksOn(kernel);
    const own = await networks.create(spec('own', '10.5.0.77/24'));
    assert.deepEqual(own.subnets, [{ subnet: '10.5.0.0/24', gateway: '10.5.0.1' }]);
    const again = await networksOn(kernel, path);
    assert.deepEqual(again.networks.list(), networks.list());
    await again.networks.remove(own.id);
    assert.equal((await networksOn(kernel, path)).networks.get(own.id), undefined);
  });

  test('subnets are chosen around the routes of the host', async () => {
    const kernel = new FakeKernel();
    await kernel.apply('', [
      { op: 'set-route', to: '172.17.0.0/16', dev: 'docker0' },
      { op: 'set-route', to: '172.18.4.0/24', dev: 'eth0' },
      { op: 'set-route', to: '0.0.0.0/0', via: '192.0.2.1', dev: 'eth0' },
    ]);
    const { networks } = await networksOn(kernel);
    assert.equal(networks.find('bridge')?.subnets[0]?.subnet, '172.19.0.0/16');
    assert.equal((await networks.gateway()).subnets[0]?.subnet, '172.20.0.0/16');
    assert.equal(
      (await networks.gateway()).options['com.docker.network.bridge.enable_icc'],
      'false',
    );
  });

  test('a subnet that the host took since gives way, unless containers hold it', async () => {
    const kernel = new FakeKernel();
    const { networks, path } = await networksOn(kernel);
    const bridge = networks.find('bridge');
    assert.ok(bridge);
    await kernel.apply('', [{ op: 'set-route', to: '172.17.3.0/24', dev: 'tun0' }]);
    const file = new StateFile(path, LOCAL_NETWORKS_FORMAT);
    const components = { kernel, clock: new VirtualClock(), random: seededRandom(1), file };
    const held = new LocalNetworks(components);
    await held.start(new Set([bridge.id]));
    assert.equal(held.get(bridge.id)?.subnets[0]?.subnet, '172.17.0.0/16');
    const free = new LocalNetworks(components);
    await free.start(new Set());
    assert.equal(free.get(bridge.id)?.subnets[0]?.subnet, '172.18.0.0/16');
  });

  test('own bridges are no reason to avoid a subnet', async () => {
    const kernel = new FakeKernel();
    const { path } = await networksOn(kernel);
    await kernel.apply('', [{ op: 'set-route', to: '172.17.0.0/16', dev: 'swarm0' }]);
    const { networks } = await networksOn(kernel, path);
    assert.equal(networks.find('bridge')?.subnets[0]?.subnet, '172.17.0.0/16');
  });

  test('for a bridge of the swarm the node chooses a subnet, and keeps it while it is there', async () => {
    const kernel = new FakeKernel();
    const { networks, path } = await networksOn(kernel);
    const own = await networks.create(spec('same'));
    const defined = { ...spec('same'), subnets: [], id: 'of-the-swarm', ingress: false };
    const here = await networks.provide(defined);
    assert.deepEqual(here.subnets, [{ subnet: '172.19.0.0/16', gateway: '172.19.0.1' }]);
    assert.equal(networks.find('same')?.id, own.id);
    const again = await networksOn(kernel, path);
    assert.deepEqual(await again.networks.provide(defined), here);
    await again.networks.dismiss(here.id);
    await again.networks.dismiss(own.id);
    assert.equal(again.networks.get(here.id), undefined);
    assert.ok(again.networks.get(own.id));
  });

  test('names, devices, drivers and gateways are checked', async () => {
    const { networks } = await networksOn(new FakeKernel());
    const device = { 'com.docker.network.bridge.name': 'swarm0' };
    await assert.rejects(
      networks.create({ ...spec('x'), options: device }),
      /used by network bridge/,
    );
    await assert.rejects(networks.create({ ...spec('x'), driver: 'overlay' }), /not overlay/);
    await assert.rejects(networks.create({ ...spec('x'), driver: 'host' }), /only one instance/);
    const outside = { ...spec('x'), subnets: [{ subnet: '10.5.0.0/24', gateway: '10.6.0.1' }] };
    await assert.rejects(networks.create(outside), /10.6.0.1 is not in the subnet 10.5.0.0\/24/);
    await assert.rejects(networks.create(spec('x', '10.5.0.0/31')), /too small for any endpoint/);
  });

  test('a bridge has a name that means nothing else, and no device of others', async () => {
    const kernel = new FakeKernel();
    await kernel.apply('', [{ op: 'add-bridge', name: 'docker0' }]);
    const { networks } = await networksOn(kernel);
    const create = (name: string) =>
      networks.create({ ...spec('x'), options: { 'com.docker.network.bridge.name': name } });
    await assert.rejects(create('br" accept'), { code: 'SWM_INVALID_ARGUMENT' });
    await assert.rejects(create('docker0'), { code: 'SWM_CONFLICT' });
    assert.ok(kernel.hasLink('', 'docker0'));
    assert.equal(networks.find('x'), undefined);
    await create('br-own');
  });

  test('when every pool is used up, it says so', async () => {
    const { networks } = await networksOn(new FakeKernel());
    for (let i = 0; i < 30; i++) await networks.create(spec(`n${i}`));
    await assert.rejects(networks.create(spec('last')), /all predefined address pools/);
  });
});

describe('a state file', () => {
  const format = new StoredFormat({ shape: is.object({ n: is.number }) });

  test('is replaced as a whole, and the last save wins', async () => {
    const path = `${folder}/state/file.json`;
    const file = new StateFile(path, format);
    assert.equal(await file.load(), undefined);
    await Promise.all([1, 2, 3].map((n) => file.save({ n })));
    assert.deepEqual(await new StateFile(path, format).load(), { n: 3 });
    assert.deepEqual(readdirSync(`${folder}/state`), ['file.json']);
  });

  test('that cannot be read is not taken for an empty one', async () => {
    writeFileSync(`${folder}/broken.json`, '{');
    await assert.rejects(new StateFile(`${folder}/broken.json`, format).load(), {
      code: 'SWM_DAMAGED',
    });
  });
});
