import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { eventually } from '../../../support/eventually.ts';
import { overlayNetwork, sandboxConfig } from '../support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from '../support/hosts.ts';
import { ask, IMPATIENCE_MS } from '../support/sockets.ts';
import { serve } from './served.ts';

const ipv6 = { subnet: 'fd00:1::/64', gateway: 'fd00:1::1' };
const back = overlayNetwork('back', {
  subnets: [{ subnet: '10.0.1.0/24', gateway: '10.0.1.1', vni: 4097, ipv6 }],
});
const OVERLAY = `1-${back.id.slice(0, 10)}`;
const BALANCER = `lb_${back.id.slice(0, 9)}`;

describe('what others do to IPv6 on a node is repaired', { skip: noRoot }, () => {
  const tasks = ['web.1.one', 'web.2.two'].map((name) => sandboxConfig(name));
  const near = tasks[0]!.containerId.slice(0, 12);
  let lab: Laboratory;
  let host: TestHost;

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    host = lab.hosts[0]!;
    await serve(lab, { any: '::', back, tasks });
    await eventually(works);
  });
  after(() => lab.remove());

  /** All ways by IPv6 that lead through this host's devices. */
  async function works(): Promise<void> {
    assert.match(await ask(host.kernel, near, 'fd00:1::15', 80, IMPATIENCE_MS), /^task1/);
    const answers = await Promise.all([
      ask(host.kernel, near, lab.clientIpv6, 8000, IMPATIENCE_MS),
      ...[1, 2].map(() => ask(host.kernel, near, 'fd00:1::2', 80, IMPATIENCE_MS)),
      ...[1, 2].map(() => ask(lab.client, '', host.ipv6, 8080, IMPATIENCE_MS)),
    ]);
    const [outside, ...balanced] = answers.map((answer) => answer.split(' ')[0]);
    assert.equal(outside, 'outside');
    assert.deepEqual(balanced.sort(), ['task0', 'task0', 'task1', 'task1']);
  }

  // One at a time: the notice of one would have the other repaired too.
  const damages: Record<string, [netns: string, command: string]> = {
    'a neighbour': [OVERLAY, 'ip -6 neigh del fd00:1::15 dev vxlan0'],
    'a default route': [near, 'ip -6 route del default'],
    'the route to a subnet': [near, 'ip -6 route del fd00:1::/64'],
    'the routes of a bridge': ['', 'ip -6 route flush dev swarm_gwbridge'],
    'a routing rule': [near, 'ip -6 rule del priority 1000'],
    'forwarding of the host': ['', 'sysctl -qw net.ipv6.conf.all.forwarding=0'],
    'forwarding of a balancer': [BALANCER, 'sysctl -qw net.ipv6.conf.all.forwarding=0'],
    'the addresses of a balancer': [BALANCER, 'ip -6 addr flush dev eth0'],
    'the addresses of a bridge': ['', 'ip -6 addr flush dev swarm_gwbridge'],
    'the addresses of a container': [near, 'ip -6 addr flush dev eth0'],
    'the family on a bridge': ['', 'sysctl -qw net.ipv6.conf.swarm_gwbridge.disable_ipv6=1'],
  };
  for (const [name, [netns, command]] of Object.entries(damages)) {
    test(name, async () => {
      inside(host.kernel, netns, 'sh', '-c', command);
      // What they have heard before would hide the damage for a while.
      for (const each of ['', near, BALANCER, 'ingress_sbox']) {
        inside(host.kernel, each, 'ip', '-6', 'neigh', 'flush', 'all');
      }
      await eventually(works);
    });
  }

  test('a policy that drops what is forwarded, in both kinds of tables', async () => {
    for (const program of ['ip6tables-nft', 'ip6tables-legacy']) {
      for (const change of ['-P FORWARD DROP', '-F FORWARD', '-P FORWARD ACCEPT']) {
        inside(host.kernel, '', program, ...change.split(' '));
        await eventually(works);
      }
    }
  });

  test('a chain of others that drops it is named, with the rules that help', async () => {
    const chain = 'chain forward { type filter hook forward priority 0; policy drop; }';
    inside(host.kernel, '', 'nft', `table ip6 wall { ${chain}; }`);
    await eventually(() => assert.equal(host.driver.warnings().length, 1));
    const [warning = ''] = host.driver.warnings();
    assert.match(warning, /^Chain forward of the nftables table ip6 wall drops/);
    inside(host.kernel, '', 'sh', '-c', warning.replace(/^.*To allow it, run: /, ''));
    await eventually(works);
    await eventually(() => assert.deepEqual(host.driver.warnings(), []));
  });
});
