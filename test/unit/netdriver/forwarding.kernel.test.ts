import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { containerNetns } from '../../../netdriver/base/names.ts';
import { forwardingFile } from '../../../netdriver/bridge/ip-forwarding.ts';
import type { NetDriverInit } from '../../../netdriver/compose.ts';
import { clearKernel } from '../../../netdriver/drift/leftovers.ts';
import { eventually } from '../../support/eventually.ts';
import { endpointConfig, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS, SILENCE_MS } from './support/sockets.ts';

/** A host between the client's network and a private one, which has a server. */
describe('a host with two networks', { skip: noRoot }, () => {
  const lab = new Laboratory(1);
  const container = sandboxConfig('app');
  const servers = ['10.77.0.2', 'fd77::2'];
  let host: TestHost;

  const sh = (script: string, kernel = host.kernel) => inside(kernel, '', 'sh', '-ec', script);
  const reach = (address: string, timeoutMs: number) => ask(lab.client, '', address, 80, timeoutMs);
  const routes = (addresses = servers) =>
    Promise.all(addresses.map((address) => eventually(() => reach(address, IMPATIENCE_MS))));
  const drops = (addresses = servers) =>
    Promise.all(addresses.map((one) => assert.rejects(reach(one, SILENCE_MS), /did not answer/)));
  const restart = async (init: Partial<NetDriverInit> = {}) => {
    const running = host.driver.sandbox(container.containerId);
    await host.driver.stop();
    host.driver = host.renew(init);
    await host.driver.start(running ? [running] : []);
  };
  const forwarding = (value: number) =>
    sh(`sysctl -qw net.ipv4.ip_forward=${value} net.ipv6.conf.all.forwarding=${value}`);

  before(async () => {
    await lab.start();
    host = lab.hosts[0]!;
    await lab.client.createNetns('server');
    const server = lab.client.netnsPath('server');
    forwarding(0);
    sh(`ip link add private type veth peer name eth0 netns ${server}
      sysctl -qw net.ipv6.conf.private.disable_ipv6=0 net.ipv6.conf.private.accept_dad=0
      ip addr add 10.77.0.1/24 dev private; ip addr add fd77::1/64 dev private nodad
      ip link set private up
      nsenter --net=${server} sh -ec 'ip link set eth0 up
        ip addr add 10.77.0.2/24 dev eth0; ip addr add fd77::2/64 dev eth0 nodad
        ip route add default via 10.77.0.1; ip route add default via fd77::1'`);
    sh(
      `ip route add 10.77.0.0/24 via ${host.ip}; ip route add fd77::/64 via ${host.ipv6}`,
      lab.client,
    );
    await greet(lab.client, 'server', 80, 'server', '::');
    const network = await host.driver.createLocalNetwork({
      ...{ name: 'dual', driver: 'bridge', internal: false, attachable: false },
      ...{ subnets: [], options: {}, labels: {}, ipv6: true },
    });
    await host.driver.createSandbox(container);
    await host.driver.connect(container.containerId, endpointConfig('app', network));
  });
  after(async () => {
    lab.client.removeNetns('server');
    await lab.remove();
  });

  test('forwards only container traffic if the daemon enabled forwarding', async () => {
    const netns = containerNetns(container.containerId);
    for (const address of servers)
      await eventually(() => ask(host.kernel, netns, address, 80, IMPATIENCE_MS));
    await drops();
    assert.deepEqual(host.driver.warnings(), []);
    assert.equal(
      sh('sysctl -n net.ipv6.conf.up0.accept_ra net.ipv6.conf.default.accept_ra'),
      '2\n2\n',
    );
  });

  test('routes with ip-forward-no-drop, and no longer without it', async () => {
    await restart({ ipForwardNoDrop: true });
    await routes();
    await restart();
    await drops();
  });

  test('stays closed after a firewall flush while the daemon was down', async () => {
    await host.driver.stop();
    sh('nft flush ruleset');
    await restart();
    await drops();
  });

  test('forwards for a container bridge that other software adds later', async () => {
    sh(`ip link add docker0 type bridge; ip link set private master docker0
      ip addr del 10.77.0.1/24 dev private; ip addr add 10.77.0.1/24 dev docker0; ip link set docker0 up`);
    inside(lab.client, 'server', 'ip', 'neigh', 'flush', 'all');
    await routes(['10.77.0.2']);
    sh('ip link del docker0; ip addr add 10.77.0.1/24 dev private');
    inside(lab.client, 'server', 'ip', 'neigh', 'flush', 'all');
  });

  test('keeps routing if forwarding was on before: after a reboot, or an upgrade without a record', async () => {
    const file = forwardingFile(host.stateDir);
    await file.save({ ...(await file.loadSaved()), bootId: 'the previous boot' });
    await restart();
    await routes();
    rmSync(`${host.stateDir}/forwarding.json`);
    await restart();
    await routes();
  });

  test('is closed when the daemon re-enables forwarding, even after the last container', async () => {
    forwarding(0);
    await eventually(() =>
      assert.equal(sh('sysctl -n net.ipv4.ip_forward net.ipv6.conf.all.forwarding'), '1\n1\n'),
    );
    await host.driver.removeSandbox(container.containerId);
    await restart();
    await drops();
  });

  test('stops forwarding when the package is removed', async () => {
    await host.driver.stop();
    await clearKernel(host.kernel, { stateDir: host.stateDir });
    assert.equal(sh('sysctl -n net.ipv4.ip_forward net.ipv6.conf.all.forwarding'), '0\n0\n');
  });
});
