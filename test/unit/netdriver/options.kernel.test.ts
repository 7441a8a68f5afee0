import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { containerNetns } from '../../../netdriver/base/names.ts';
import type { EndpointConfig, LocalNetwork, SandboxConfig } from '../../../netdriver/base/types.ts';
import { eventually } from '../../support/eventually.ts';
import { endpointConfig, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS } from './support/sockets.ts';

describe('options of networks and endpoints', { skip: noRoot }, () => {
  let lab: Laboratory;
  let host: TestHost;

  const run = (netns: string, command: string) => inside(host.kernel, netns, ...command.split(' '));
  const bridge = (name: string, options: Record<string, string> = {}) =>
    host.driver.createLocalNetwork({
      name,
      driver: 'bridge',
      subnets: [],
      ipv6: true,
      internal: false,
      attachable: false,
      labels: {},
      options: Object.fromEntries(
        Object.entries(options).map(([key, value]) => [`com.docker.network.${key}`, value]),
      ),
    });
  const start = async (name: string, network: LocalNetwork, init: Partial<SandboxConfig> = {}) => {
    const config = sandboxConfig(name, init);
    await host.driver.createSandbox(config);
    const { addresses } = await host.driver.connect(
      config.containerId,
      endpointConfig(name, network),
    );
    const netns = containerNetns(config.containerId);
    await greet(host.kernel, netns, 80, name, '::');
    return { id: config.containerId, netns, ip: addresses[0]?.split('/')[0] ?? '' };
  };
  const connect = (id: string, network: LocalNetwork, wishes: Partial<EndpointConfig>) =>
    host.driver.connect(id, { ...endpointConfig(id, network), ...wishes });

  before(async () => {
    lab = new Laboratory(1);
    await lab.start();
    host = lab.hosts[0]!;
    await greet(lab.client, '', 80, 'client', '::');
  });
  after(() => lab.remove());

  test('containers are kept apart by each word for no', async () => {
    const network = await bridge('apart', { 'bridge.enable_icc': 'False' });
    const [one, other] = [await start('one', network), await start('other', network)];
    assert.match(await ask(host.kernel, '', other.ip, 80), /^other /);
    await assert.rejects(ask(host.kernel, one.netns, other.ip, 80, IMPATIENCE_MS));
  });

  test('without masquerading a container leaves as itself, and its ports answer on the host', async () => {
    const network = await bridge('bare', { 'bridge.enable_ip_masquerade': 'false' });
    const ports = [{ protocol: 'tcp', containerPort: 80, hostPort: 8080, hostIp: '' } as const];
    const { ip, netns } = await start('bare', network, { ports });
    inside(lab.client, '', 'ip', 'route', 'add', ip, 'via', host.ip);
    assert.match(await ask(host.kernel, netns, lab.clientIp, 80), new RegExp(`${ip}$`));
    assert.match(await ask(host.kernel, '', '127.0.0.1', 8080), /^bare /);
  });

  test('containers leave with the addresses that their bridge names', async () => {
    const [host_ipv4, host_ipv6] = ['198.51.100.7', 'fd51::7'];
    for (const [address, via] of [
      [host_ipv4, host.ip],
      [host_ipv6, host.ipv6],
    ] as const) {
      run('', `ip addr add ${address} dev lo`);
      inside(lab.client, '', 'ip', 'route', 'add', address, 'via', via);
    }
    const { netns } = await start('named', await bridge('named', { host_ipv4, host_ipv6 }));
    assert.match(await ask(host.kernel, netns, lab.clientIp, 80), /198\.51\.100\.7$/);
    assert.equal(await ask(host.kernel, netns, lab.clientIpv6, 80), 'client fd51::7');
  });

  test('a setting of a container that the kernel does not have is refused', async () => {
    const sysctls = { 'net.core.somaxcon': '1024' };
    await assert.rejects(
      start('mistyped', await bridge('mistyped'), { sysctls }),
      /cannot set net\.core\.somaxcon=1024: no such sysctl/,
    );
  });

  test('devices have the names and settings that were asked for, also when they are made again', async () => {
    const first = await bridge('first', { container_iface_prefix: 'lan' });
    const { id, netns } = await start('wishful', first, {
      sysctls: { 'net.ipv4.conf.lan0.arp_ignore': '2' },
    });
    assert.equal(host.kernel.sysctl(netns, 'net.ipv4.conf.lan0.arp_ignore'), '2');
    const second = await bridge('second');
    await assert.rejects(
      connect(id, second, { ifname: 'lan0' }),
      /already has an interface with that name/,
    );
    const setting = (name: string) => ({ ifname: 'back', sysctls: { [`net/${name}`]: '1' } });
    await assert.rejects(
      connect(id, second, setting('ipv4/conf/IFNAME/nothing')),
      /no such sysctl/,
    );
    await assert.rejects(
      connect(id, second, setting('ipv6/conf/IFNAME/disable_ipv6')),
      /requires IPv6/,
    );
    const sysctls = { 'net/ipv4/conf/IFNAME/forwarding': 'yes' };
    await assert.rejects(
      connect(id, second, { sysctls }),
      /eth0.forwarding=yes: the kernel rejected the value/,
    );
    await connect(id, second, setting('ipv4/conf/IFNAME/log_martians'));
    const isSet = () =>
      assert.equal(host.kernel.sysctl(netns, 'net.ipv4.conf.back.log_martians'), '1');
    isSet();
    run(netns, 'ip link del back');
    await eventually(isSet);
  });

  test('the network with the highest priority is the way outside, and the way in', async () => {
    const ports = [{ protocol: 'tcp', containerPort: 80, hostPort: 8081, hostIp: '' } as const];
    const { id, netns } = await start('choosy', await bridge('usual'), { ports });
    const leavesBy = async (device: string) => {
      for (const family of ['-4', '-6']) {
        assert.match(
          run(netns, `ip ${family} route show default`).trim(),
          new RegExp(`^.* dev ${device}\\b.*$`),
        );
      }
      assert.match(await ask(lab.client, '', host.ip, 8081), /^choosy /);
    };
    await connect(id, await bridge('low'), { gatewayPriority: -1 });
    await leavesBy('eth0');
    const high = await bridge('high');
    await connect(id, high, { gatewayPriority: 1 });
    await leavesBy('eth2');
    await host.driver.disconnect(id, high.id);
    await leavesBy('eth0');
  });
});
