import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { isOrdinal } from '../../../common/net/dual-stack.ts';
import { numberedSubnet } from '../../../netdriver/base/dual-stack.ts';
import { containerNetns } from '../../../netdriver/base/names.ts';
import type { SandboxState } from '../../../netdriver/base/types.ts';
import { eventually } from '../../support/eventually.ts';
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
      const { mtu = 0, ways = [] } = (await here.driver.checkPaths(network.id)) ?? {};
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
        const [way] = (await here.driver.checkPaths(network.id))?.ways ?? [];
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

    test('so does the device on the way outside', async () => {
      const ip = (command: string) =>
        inside(here.kernel, containerNetns(probe.containerId), 'ip', ...command.split(' '));
      ip('link set eth1 mtu 1200');
      await eventually(() => assert.match(ip('addr show eth1'), /mtu 1500.*inet6 fd/s));
      await eventually(() => assert.match(ip('-6 route'), /default/));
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
    await assert.rejects(connecting, /an MTU of 1250, but IPv6 requires at least 1280/);
  });
});
