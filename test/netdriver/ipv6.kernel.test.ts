import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { isOrdinal } from '../../common/twin-address.ts';
import { containerNetns } from '../../netdriver/base/names.ts';
import { numberedSubnet } from '../../netdriver/base/twins.ts';
import type { LocalNetwork, SandboxConfig, SandboxState } from '../../netdriver/types.ts';
import { eventually } from '../support/eventually.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS, lookUp } from './support/sockets.ts';

const ipv6 = { subnet: 'fd00:1::/64', gateway: 'fd00:1::1' };

/** Endpoints have the same IPv6 addresses on both. */
const FAMILIES = [
  {
    name: 'both families',
    subnet: { subnet: '10.0.1.0/24', gateway: '10.0.1.1', ipv6 },
    addressOf: (last: number) => `10.0.1.${last}/24`,
  },
  {
    name: 'IPv6 alone',
    subnet: numberedSubnet(ipv6),
    addressOf: (last: number) => `fd00:1::${last.toString(16)}/64`,
  },
];

for (const { addressOf, name, subnet } of FAMILIES) {
  describe(`an overlay of ${name} between two hosts`, { skip: noRoot }, () => {
    const network = overlayNetwork('back', { subnets: [{ ...subnet, vni: 4097 }] });
    const isAlone = isOrdinal(subnet.subnet);
    const service = { id: 'svcweb', name: 'web', virtualIp: addressOf(2).split('/')[0] ?? '' };
    const probe = sandboxConfig('probe');
    const overlay = `1-${network.id.slice(0, 10)}`;
    const balancer = `lb_${network.id.slice(0, 9)}`;
    let lab: Laboratory;
    let here: TestHost;

    const fromProbe = (address: string) =>
      ask(here.kernel, containerNetns(probe.containerId), address, 80, IMPATIENCE_MS);
    const names = async (question: string, type: 'A' | 'AAAA' | 'PTR') =>
      (await lookUp(here.kernel, containerNetns(probe.containerId), question, type)).data;

    before(async () => {
      lab = new Laboratory(2);
      await lab.start();
      here = lab.hosts[0]!;
      for (const { driver, index, kernel } of lab.hosts) {
        await driver.setNodeAttachments([attachment(network, addressOf(10 + index))]);
        const config = sandboxConfig(`web.${index}.task`);
        const address = addressOf(20 + index);
        const endpoint = endpointConfig(config.containerName, network, address, service);
        await driver.createSandbox(config);
        await driver.connect(config.containerId, endpoint);
        await driver.enableService(config.containerId);
        await greet(kernel, containerNetns(config.containerId), 80, `web${index}`, '::');
      }
      await here.driver.createSandbox(probe);
      await here.driver.connect(probe.containerId, endpointConfig('probe', network, addressOf(30)));
    });
    after(() => lab.remove());

    test('endpoints reach each other by their IPv6 addresses', async () => {
      await eventually(async () => assert.equal(await fromProbe('fd00:1::15'), 'web1 fd00:1::1e'));
      await eventually(async () => assert.equal(await fromProbe('fd00:1::16'), 'web2 fd00:1::1e'));
      const { info } = here.driver.sandbox(probe.containerId) ?? {};
      const ipv4 = isAlone ? [] : ['10.0.1.30/24'];
      assert.deepEqual(info?.endpoints[0]?.addresses, [...ipv4, 'fd00:1::1e/64']);
      assert.match(info?.hosts ?? '', /^fd00:1::1e\t/m);
    });

    test('an address that only numbers an endpoint is on no device and in no table', async () => {
      for (const netns of [overlay, balancer, containerNetns(probe.containerId)]) {
        const commands = ['ip addr', 'ip route show table all', 'ip neigh', 'nft list ruleset'];
        const found = commands.map((one) => inside(here.kernel, netns, ...one.split(' ')));
        assert.doesNotMatch(found.join(''), /\b0\.0\.0\.\d/);
      }
      const view = here.driver.inspect(network.id);
      assert.doesNotMatch(JSON.stringify([view?.containers, view?.services]), /"0\./);
      assert.match(JSON.stringify(view?.containers), /fd00:1::1e\/64/);
    });

    test('the virtual address of a service leads to its tasks in turn', async () => {
      const answers = new Set<string>();
      await eventually(async () => {
        answers.add((await fromProbe('fd00:1::2')).split(' ')[0] ?? '');
        assert.deepEqual([...answers].sort(), ['web1', 'web2']);
      });
    });

    test('names have addresses of the families of the network, and these have names', async () => {
      assert.deepEqual(await names('web', 'A'), isAlone ? [] : ['10.0.1.2']);
      assert.deepEqual(await names('web', 'AAAA'), ['fd00:1::2']);
      assert.deepEqual((await names('tasks.web', 'AAAA')).sort(), ['fd00:1::15', 'fd00:1::16']);
      const digits = ['fd00', '0001', '0000', '0000', '0000', '0000', '0000', '0002'].join('');
      const pointer = `${[...digits].reverse().join('.')}.ip6.arpa`;
      assert.deepEqual(await names(pointer, 'PTR'), ['web.back']);
    });

    test('the doctor reaches the other host', async () => {
      const { mtu = 0, ways = [] } = (await here.driver.checkWays(network.id)) ?? {};
      assert.deepEqual(
        ways.map(({ largest, nodeId }) => [nodeId, largest]),
        [[lab.hosts[1]?.identity.nodeId, mtu]],
      );
    });

    test('a balancer that ignores pings is reached all the same', async (t) => {
      const key = isAlone ? 'net.ipv6.icmp.echo_ignore_all' : 'net.ipv4.icmp_echo_ignore_all';
      lab.hosts[1]?.kernel.setSysctls(balancer, { [key]: '1' });
      t.after(() => lab.hosts[1]?.kernel.setSysctls(balancer, { [key]: '0' }));
      await eventually(async () => {
        const [way] = (await here.driver.checkWays(network.id))?.ways ?? [];
        assert.deepEqual([typeof way?.replyMs, way?.largest], ['number', undefined]);
      });
    });

    test('what others change is put back, and nothing is repaired that is whole', async () => {
      const run = (netns: string, command: string) =>
        inside(here.kernel, netns, ...command.split(' '));
      assert.deepEqual(here.repairs, []);
      run(overlay, 'ip -6 neigh flush dev vxlan0 nud permanent');
      run(overlay, 'ip neigh flush dev vxlan0 nud permanent');
      run(balancer, 'nft flush ruleset');
      await eventually(async () => assert.equal(await fromProbe('fd00:1::16'), 'web2 fd00:1::1e'));
      await eventually(async () => assert.match(await fromProbe('fd00:1::2'), /^web/));
      run(overlay, 'ip link del vxlan0');
      run(balancer, 'ip link del eth0');
      await eventually(async () => assert.equal(await fromProbe('fd00:1::16'), 'web2 fd00:1::1e'));
      await eventually(async () => assert.match(await fromProbe('fd00:1::2'), /^web/));
    });

    test('a device that was too small for IPv6 gets its size and its addresses back', async () => {
      for (const netns of [containerNetns(probe.containerId), balancer]) {
        inside(here.kernel, netns, 'ip', 'link', 'set', 'eth0', 'mtu', '1200');
        await eventually(async () => assert.match(await fromProbe('fd00:1::2'), /^web/));
      }
    });

    test('a daemon that starts again takes over what is there, and repairs nothing', async () => {
      const ids = [sandboxConfig('web.1.task').containerId, probe.containerId];
      const states = ids.flatMap((id) => here.driver.sandbox(id) ?? []);
      const running = JSON.parse(JSON.stringify(states)) as SandboxState[];
      await here.driver.stop();
      here.repairs.length = 0;
      here.driver = here.renew();
      await here.driver.start(running);
      await here.driver.joinSwarm(here.identity);
      await here.driver.setNodeAttachments([attachment(network, addressOf(11))]);
      await eventually(async () => assert.equal(await fromProbe('fd00:1::16'), 'web2 fd00:1::1e'));
      await eventually(async () => assert.match(await fromProbe('fd00:1::2'), /^web/));
      assert.deepEqual(here.driver.sandbox(probe.containerId)?.info, running[1]?.info);
      assert.deepEqual(here.repairs, []);
    });
  });
}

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
    await assert.rejects(connect('elsewhere', 'fd00:9::1'), /is none that it can give/);
    const [ipv4 = ''] = addresses;
    await assert.rejects(connect('torn', ipv4, 'fd00:2::51'), /goes with .*, not with/);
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
    await assert.rejects(create('narrow', 'fd00:3::/120'), /fewer addresses than/);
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
    await assert.rejects(connect(other, 'six', '10.0.0.9'), /which has IPv6 addresses alone/);
    await assert.rejects(connect(other, 'six', '0.0.0.9'), /which has IPv6 addresses alone/);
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

  test('networks without room, or with a range too far away, are refused', async () => {
    const create = (subnet: string, range?: string) =>
      host.driver.createLocalNetwork({
        ...spec,
        name: 'x',
        ipv6: true,
        ipv4Disabled: true,
        subnets: [{ subnet, ...(range ? { range } : {}) }],
      });
    await assert.rejects(create('fd00:3::/127'), /has no room for endpoints/);
    await assert.rejects(create('fd00:3::/64', 'fd00:3::1:0:0:0/80'), /too far from the beginning/);
    await assert.rejects(create('fd00:2::/80'), /overlaps with other one/);
  });
});

describe('packets that are too small for IPv6', { skip: noRoot }, () => {
  const options = { 'com.docker.network.driver.mtu': '1300' };
  let lab: Laboratory;
  let host: TestHost;

  before(async () => {
    lab = new Laboratory(1);
    await lab.start();
    host = lab.hosts[0]!;
  });
  after(() => lab.remove());

  test('leave IPv4 to the ingress network, and are refused where IPv6 was asked for', async () => {
    const ingress = { ...ingressNetwork, options };
    await host.driver.setNodeAttachments([attachment(ingress, '10.0.0.2/24')]);
    const addresses = inside(host.kernel, `1-${ingress.id.slice(0, 10)}`, 'ip', 'addr');
    assert.match(addresses, /10\.0\.0\.1\/24/);
    assert.doesNotMatch(addresses, /inet6 fd/);
    const network = overlayNetwork('narrow', {
      options,
      subnets: [{ ...numberedSubnet(ipv6), vni: 4097 }],
    });
    const config = sandboxConfig('web');
    await host.driver.createSandbox(config);
    const connecting = host.driver.connect(
      config.containerId,
      endpointConfig('web', network, 'fd00:1::15/64'),
    );
    await assert.rejects(connecting, /packets of 1250 bytes, and IPv6 needs 1280/);
  });
});
