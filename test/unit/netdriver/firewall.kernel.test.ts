import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { balancerNetns, containerNetns, INGRESS_NETNS } from '../../../netdriver/base/names.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS, lookUp, SILENCE_MS } from './support/sockets.ts';

/** Clients of TCP ask again after a second without an answer, and then after two more. */
const RESPONSE_TIMEOUT_MS = 10_000;

/** A host whose task is published by the mesh, and a container beside it on a bridge. */
describe('a firewall that comes after us', { skip: noRoot }, () => {
  const network = overlayNetwork('app');
  const task = sandboxConfig('web.1.task');
  const neighbour = sandboxConfig('neighbour');
  const vip = '10.0.1.9';
  let lab: Laboratory;
  let host: TestHost;

  const run = (netns: string, command: string) => inside(host.kernel, netns, ...command.split(' '));
  const published = async (timeoutMs = IMPATIENCE_MS) =>
    assert.match(await ask(lab.client, '', host.ip, 8080, timeoutMs), /^task /);
  const outside = async (timeoutMs = IMPATIENCE_MS) =>
    assert.match(
      await ask(host.kernel, containerNetns(task.containerId), lab.clientIp, 80, timeoutMs),
      /^client /,
    );

  before(async () => {
    lab = new Laboratory(1);
    await lab.start();
    host = lab.hosts[0]!;
    const { driver, kernel } = host;
    await driver.setNodeAttachments([
      attachment(ingressNetwork, '10.0.0.2/24'),
      attachment(network, '10.0.1.4/24'),
    ]);
    const ports = [GossipPort.fromPartial({ publishedPort: 8080, targetPort: 80 })];
    const service = { id: 'svcweb', name: 'web' };
    await driver.createSandbox(task);
    const ingress = { ...service, ingressPorts: ports };
    await driver.connect(
      task.containerId,
      endpointConfig('web.1', ingressNetwork, '10.0.0.10/24', ingress),
    );
    await driver.connect(
      task.containerId,
      endpointConfig('web.1', network, '10.0.1.10/24', { ...service, virtualIp: vip }),
    );
    await driver.enableService(task.containerId);
    await driver.createSandbox(neighbour);
    await driver.connect(
      neighbour.containerId,
      endpointConfig('neighbour', network, '10.0.1.11/24'),
    );
    await greet(kernel, containerNetns(task.containerId), 80, 'task');
    await greet(lab.client, '', 80, 'client');
    await eventually(() => published());
    await eventually(() => outside());
  });
  after(() => lab.remove());

  test('its flush of everything is repaired, and its own rules stay', async () => {
    run('', 'nft flush ruleset');
    // Connections that begin while nothing leads them anywhere. The host refuses those to its port.
    await Promise.all([
      eventually(() => published(RESPONSE_TIMEOUT_MS)),
      outside(RESPONSE_TIMEOUT_MS),
    ]);
    run('', 'nft add table inet theirs');
    await eventually(() => outside());
    assert.match(run('', 'nft list tables'), /inet theirs/);
  });

  test('a policy that drops what is forwarded does not concern us, in both kinds of tables', async () => {
    for (const iptables of ['iptables-nft', 'iptables-legacy']) {
      run('', `${iptables} -P FORWARD DROP`);
      await eventually(() => published());
      await eventually(() => outside());
      run('', `${iptables} -F FORWARD`);
      await eventually(() => published());
      run('', `${iptables} -P FORWARD ACCEPT`);
    }
  });

  test('what an administrator forbids stays forbidden', async () => {
    const rules = [
      '-N DOCKER-USER',
      '-I FORWARD -j DOCKER-USER',
      '-P FORWARD DROP',
      // Behind ours, if ours are there already.
      '-A DOCKER-USER -p tcp -m conntrack --ctorigdstport 8080 -j DROP',
    ];
    for (const rule of rules) run('', `iptables-nft ${rule}`);
    await eventually(() => outside());
    await eventually(() => assert.rejects(published(SILENCE_MS), /did not answer/));
    run('', 'nft delete table ip swarm');
    await eventually(() => outside());
    await assert.rejects(published(SILENCE_MS), /did not answer/);
    run('', `iptables-nft ${rules[3]?.replace('-A', '-D')}`);
    await eventually(() => published());
  });

  test('a chain of others that drops is told of, with the rules that let pass', async () => {
    const policy = '{ type filter hook forward priority 0; policy drop; }';
    assert.deepEqual(host.driver.warnings(), []);
    run('', 'nft add table inet filter');
    inside(host.kernel, '', 'nft', `add chain inet filter forward ${policy}`);
    run('', 'nft add rule inet filter forward ct state established,related accept');
    const warning = await eventually(() => {
      const [first, ...others] = host.driver.warnings();
      assert.match(
        first ?? '',
        /^Chain forward of the nftables table inet filter drops container traffic/,
      );
      assert.deepEqual(others, []);
      return first ?? '';
    });
    await assert.rejects(published(SILENCE_MS), /did not answer/);
    inside(host.kernel, '', 'sh', '-c', warning.replace(/^.*To allow it, run: /, ''));
    await published(RESPONSE_TIMEOUT_MS);
    await outside(RESPONSE_TIMEOUT_MS);
    await eventually(() => assert.deepEqual(host.driver.warnings(), []));
    run('', 'nft delete table inet filter');
  });

  test('the rules of docs/guides/firewalls.md let everything pass', async () => {
    const docs = await readFile('docs/guides/firewalls.md', 'utf8');
    const [, example = ''] = /```nft\n(.*?)```/s.exec(docs) ?? [];
    const ruleset = example.replaceAll('10.0.0.0/24', `${lab.clientIp}/24`);
    const path = `--net=${host.kernel.netnsPath('')}`;
    execFileSync('nsenter', [path, 'nft', '-f', '-'], { input: `flush ruleset\n${ruleset}` });
    await eventually(() => published());
    await eventually(() => outside());
    const server = await greet(host.kernel, '', 7946, 'gossip');
    assert.match(await ask(lab.client, '', host.ip, 7946), /^gossip /);
    server.close();
    assert.deepEqual(host.driver.warnings(), []);
    run('', 'nft delete table inet filter');
  });

  test('tables in the namespaces of balancers and containers are repaired too', async () => {
    const { kernel } = host;
    const client = containerNetns(neighbour.containerId);
    const viaVip = async () =>
      assert.match(await ask(kernel, client, vip, 80, IMPATIENCE_MS), /^task /);
    await eventually(viaVip);
    for (const netns of [INGRESS_NETNS, balancerNetns(network.id), client]) {
      run(netns, 'nft flush ruleset');
    }
    await eventually(() => published());
    await eventually(viaVip);
    await eventually(async () => {
      assert.match(run(client, 'nft list table ip swarm'), /chain resolver/);
    });
    assert.deepEqual((await lookUp(kernel, client, 'web')).data, [vip]);
  });
});
