import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { containerNetns } from '../../../netdriver/base/names.ts';
import type { LocalNetwork, SandboxConfig } from '../../../netdriver/base/types.ts';
import { eventually } from '../../support/eventually.ts';
import { endpointConfig, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS } from './support/sockets.ts';

describe('a bridge of both families', { skip: noRoot }, () => {
  const binding = { protocol: 'tcp', containerPort: 80, hostPort: 8080, hostIp: '' } as const;
  const config = sandboxConfig('web', { ports: [binding] });
  const netns = containerNetns(config.containerId);
  const spec = { internal: false, attachable: false, options: {}, labels: {} };
  let lab: Laboratory;
  let host: TestHost;

  const run = (kernel: TestHost['kernel'], where: string, command: string) =>
    inside(kernel, where, ...command.split(' '));

  before(async () => {
    lab = new Laboratory(1);
    await lab.start();
    host = lab.hosts[0]!;
    const subnets = [{ subnet: 'fd00:2::/64' }];
    const network = await host.driver.createLocalNetwork({
      ...spec,
      driver: 'bridge',
      name: 'lan',
      subnets,
    });
    await host.driver.createSandbox(config);
    await host.driver.connect(config.containerId, endpointConfig('web', network));
    await greet(host.kernel, netns, 80, 'web', '::');
    await greet(lab.client, '', 80, 'client', '::');
  });
  after(() => lab.remove());

  test('its containers reach the outside, which sees the address of the host', async () => {
    assert.equal(await ask(host.kernel, netns, lab.clientIpv6, 80), `client ${host.ipv6}`);
    const [endpoint] = host.driver.sandbox(config.containerId)?.info.endpoints ?? [];
    assert.equal(endpoint?.addresses[1], 'fd00:2::2/64');
    assert.equal(endpoint?.ipv6Gateway, 'fd00:2::1');
  });

  test('from outside a published port leads in, and nothing else does', async () => {
    assert.equal(await ask(lab.client, '', host.ipv6, 8080), `web ${lab.clientIpv6}`);
    assert.match(await ask(host.kernel, '', '::1', 8080), /^web fd00:2::1/);
    run(lab.client, '', 'ip -6 route add fd00:2::/64 via fd90::1');
    await assert.rejects(ask(lab.client, '', 'fd00:2::2', 80, IMPATIENCE_MS), /did not answer/);
  });

  test('a port that leads nowhere by IPv6 refuses who comes by it, and is held once it does', async () => {
    const old = sandboxConfig('old', { ports: [{ ...binding, hostPort: 8082 }] });
    const named = (wanted: string) =>
      host.driver.localNetworks().find(({ name }) => name === wanted)!;
    await host.driver.createSandbox(old);
    await host.driver.connect(old.containerId, endpointConfig('old', named('bridge')));
    await assert.rejects(ask(host.kernel, '', '::1', 8082), /ECONNREFUSED/);
    assert.throws(() => host.kernel.reservePort('', 'tcp', host.ip, 8082), /EADDRINUSE/);
    await host.driver.connect(old.containerId, endpointConfig('old-lan', named('lan')));
    assert.throws(() => host.kernel.reservePort('', 'tcp', host.ipv6, 8082), /EADDRINUSE/);
    await host.driver.removeSandbox(old.containerId);
  });

  test('a port on every address of one family leaves the other to others', async () => {
    const lan = host.driver.localNetworks().find(({ name }) => name === 'lan')!;
    const start = async (name: string, hostIp: string) => {
      const one = sandboxConfig(name, { ports: [{ ...binding, hostIp, hostPort: 8083 }] });
      await host.driver.createSandbox(one);
      await host.driver.connect(one.containerId, endpointConfig(name, lan));
      await greet(host.kernel, containerNetns(one.containerId), 80, name, '::');
    };
    await start('six', '::');
    await assert.rejects(ask(lab.client, '', host.ip, 8083), /ECONNREFUSED/);
    await start('four', '0.0.0.0');
    assert.match(await ask(lab.client, '', host.ipv6, 8083), /^six /);
    assert.match(await ask(lab.client, '', host.ip, 8083), /^four /);
  });

  test('where others filter inside bridges, who asks ::1 is refused at once', async () => {
    await host.kernel.apply('', [{ op: 'add-bridge', name: 'docker0' }]);
    host.kernel.setSysctls('', { 'net.bridge.bridge-nf-call-ip6tables': '1' });
    await host.driver.createSandbox(
      sandboxConfig('other', { ports: [{ ...binding, hostPort: 8081 }] }),
    );
    const lan = host.driver.localNetworks().find(({ name }) => name === 'lan');
    assert.ok(lan);
    await host.driver.connect(sandboxConfig('other').containerId, endpointConfig('other', lan));
    await assert.rejects(ask(host.kernel, '', '::1', 8080), /ECONNREFUSED/);
    assert.match(await ask(host.kernel, '', '127.0.0.1', 8080), /^web /);
    assert.match(await ask(lab.client, '', host.ipv6, 8080), /^web /);
    await host.kernel.deleteLinks('', ['docker0']);
  });

  test('a policy of ip6tables that drops what is forwarded does not concern it', async () => {
    assert.deepEqual(host.repairs, []);
    run(host.kernel, '', 'ip6tables-nft -P FORWARD DROP');
    await eventually(async () => {
      assert.match(await ask(lab.client, '', host.ipv6, 8080, IMPATIENCE_MS), /^web/);
    });
  });

  test('an IPv6 address that is asked for is given, or refused', async () => {
    const lan = host.driver.localNetworks().find(({ name }) => name === 'lan');
    assert.ok(lan);
    const connect = async (name: string, ...addresses: string[]) => {
      const { containerId } = await host.driver
        .createSandbox(sandboxConfig(name))
        .then(() => sandboxConfig(name));
      return host.driver.connect(containerId, { ...endpointConfig(name, lan), addresses });
    };
    const { addresses } = await connect('chosen', 'fd00:2::50');
    assert.equal(addresses[1], 'fd00:2::50/64');
    await assert.rejects(connect('elsewhere', 'fd00:9::1'), /no configured subnet/);
    await assert.rejects(connect('twice', 'fd00:2:0::50'), /already in use: fd00:2::50/);
  });

  test('networks choose a prefix of their own, and refuse one that is taken', async () => {
    const create = (name: string, subnet?: string) =>
      host.driver.createLocalNetwork({
        ...spec,
        driver: 'bridge',
        name,
        subnets: subnet ? [{ subnet }] : [],
        ipv6: true,
      });
    assert.match((await create('own')).subnets[0]?.ipv6?.subnet ?? '', /^fd[0-9a-f]{2}:.*\/64$/);
    const plain = { ...spec, driver: 'bridge', subnets: [] } as const;
    await host.driver.createLocalNetwork({
      ...plain,
      name: 'settings',
      configOnly: true,
      ipv6: true,
    });
    const made = await host.driver.createLocalNetwork({
      ...plain,
      name: 'made',
      configFrom: 'settings',
    });
    assert.ok(made.subnets[0]?.ipv6);
    await assert.rejects(create('taken', 'fd00:2::/80'), /overlaps with other one/);
    await assert.rejects(create('narrow', 'fd00:3::/127'), /too small for any endpoint/);
  });
});

describe('a bridge of IPv6 alone, beside one of IPv4', { skip: noRoot }, () => {
  const binding = { protocol: 'tcp', containerPort: 80, hostPort: 8080, hostIp: '' } as const;
  const six = sandboxConfig('six', { ports: [binding] });
  const mixed = sandboxConfig('mixed', { ports: [{ ...binding, hostPort: 8081 }] });
  const driver = 'bridge' as const;
  const spec = { driver, internal: false, attachable: false, options: {}, labels: {} };
  let lab: Laboratory;
  let host: TestHost;
  const networks = new Map<string, LocalNetwork>();

  const connect = (config: SandboxConfig, network: string, ...addresses: string[]) => {
    const endpoint = endpointConfig(config.containerName, networks.get(network)!);
    return host.driver.connect(config.containerId, { ...endpoint, addresses });
  };
  const run = (config: SandboxConfig, command: string) =>
    inside(host.kernel, containerNetns(config.containerId), ...command.split(' '));

  before(async () => {
    lab = new Laboratory(1);
    await lab.start();
    host = lab.hosts[0]!;
    const families = { ipv6: true, ipv4Disabled: true };
    const subnets = [{ subnet: 'fd00:2::/64', range: 'fd00:2::100/120' }];
    for (const one of [
      { ...spec, name: 'four', subnets: [] },
      { ...spec, name: 'six', subnets, ...families },
    ] as const) {
      networks.set(one.name, await host.driver.createLocalNetwork(one));
    }
    for (const config of [six, mixed]) await host.driver.createSandbox(config);
    await connect(six, 'six');
    await connect(mixed, 'six', 'fd00:2::50');
    for (const config of [six, mixed]) {
      const netns = containerNetns(config.containerId);
      await greet(host.kernel, netns, 80, config.containerName, '::');
    }
    await greet(lab.client, '', 80, 'client', '::');
  });
  after(() => lab.remove());

  test('its containers have an IPv6 address alone, and a way out by it', async () => {
    const { info } = host.driver.sandbox(six.containerId) ?? {};
    assert.deepEqual(info?.endpoints[0]?.addresses, ['fd00:2::100/64']);
    assert.deepEqual(
      [info?.endpoints[0]?.gateway, info?.endpoints[0]?.ipv6Gateway],
      ['', 'fd00:2::1'],
    );
    assert.doesNotMatch(run(six, 'ip -4 addr show dev eth0'), /inet/);
    const netns = containerNetns(six.containerId);
    assert.equal(await ask(host.kernel, netns, lab.clientIpv6, 80), `client ${host.ipv6}`);
    assert.equal(await ask(lab.client, '', host.ipv6, 8080), `six ${lab.clientIpv6}`);
    assert.doesNotMatch(inside(host.kernel, '', 'nft', 'list', 'ruleset'), /\b0\.0\.0\.\d/);
  });

  test('whoever is on both has a way out for each family, until it leaves one', async () => {
    await connect(mixed, 'four');
    const netns = containerNetns(mixed.containerId);
    assert.equal(await ask(host.kernel, netns, lab.clientIp, 80), `client ${host.ip}`);
    assert.equal(await ask(host.kernel, netns, lab.clientIpv6, 80), `client ${host.ipv6}`);
    for (const address of [host.ip, host.ipv6]) {
      assert.match(await ask(lab.client, '', address, 8081), /^mixed /);
    }
    await host.driver.disconnect(mixed.containerId, networks.get('four')!.id);
    assert.doesNotMatch(run(mixed, 'ip route'), /default/);
    assert.equal(await ask(host.kernel, netns, lab.clientIpv6, 80), `client ${host.ipv6}`);
    assert.match(await ask(lab.client, '', host.ipv6, 8081), /^mixed /);
    assert.deepEqual(host.repairs, []);
  });

  test('an address that is taken, or of the other family, is refused by its own name', async () => {
    const other = sandboxConfig('other');
    await host.driver.createSandbox(other);
    await assert.rejects(connect(other, 'six', 'fd00:2::50'), /already in use: fd00:2::50$/);
    await assert.rejects(connect(other, 'six', '10.0.0.9'), /network six is IPv6-only/);
    await assert.rejects(connect(other, 'six', '0.0.0.9'), /network six is IPv6-only/);
  });

  test('a device that is deleted is made again', async () => {
    const [device = ''] = host.kernel
      .links('')
      .flatMap(({ kind, name }) => (kind === 'bridge' && name.startsWith('br-') ? name : []));
    await host.kernel.deleteLinks('', [device]);
    await eventually(async () => {
      assert.match(await ask(lab.client, '', host.ipv6, 8080, IMPATIENCE_MS), /^six /);
    });
  });

  test('networks that are too small or overlap are refused', async () => {
    const create = (subnet: string) =>
      host.driver.createLocalNetwork({
        ...spec,
        name: 'x',
        ipv6: true,
        ipv4Disabled: true,
        subnets: [{ subnet }],
      });
    await assert.rejects(create('fd00:3::/127'), /too small for any endpoint/);
    await assert.rejects(create('fd00:2::/80'), /overlaps with other one/);
  });
});
