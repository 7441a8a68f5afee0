import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { eventually } from '../../../support/eventually.ts';
import { ingressNetwork, overlayNetwork, sandboxConfig } from '../support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from '../support/hosts.ts';
import { ask, IMPATIENCE_MS } from '../support/sockets.ts';
import { serve } from './served.ts';

const back = overlayNetwork('back');
const OVERLAY = `1-${back.id.slice(0, 10)}`;
const BALANCER = `lb_${back.id.slice(0, 9)}`;
const INGRESS = `1-${ingressNetwork.id.slice(0, 10)}`;

describe('what others do to the devices of a node is repaired', { skip: noRoot }, () => {
  const tasks = ['web.1.one', 'web.2.two'].map((name) => sandboxConfig(name));
  const [near, far] = tasks.map(({ containerId }) => containerId.slice(0, 12)) as [string, string];
  let lab: Laboratory;
  let host: TestHost;

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    host = lab.hosts[0]!;
    await serve(lab, { any: '0.0.0.0', back, tasks });
    await eventually(works);
  });
  after(() => lab.remove());

  /** All ways that lead through this host's devices. */
  async function works(): Promise<void> {
    // Alone and first: an answer to the other node would teach the devices where that one is.
    assert.match(await ask(host.kernel, near, '10.0.1.21', 80, IMPATIENCE_MS), /^task1/);
    const answers = await Promise.all([
      ask(lab.hosts[1]!.kernel, far, '10.0.1.20', 80, IMPATIENCE_MS),
      ask(host.kernel, near, lab.clientIp, 8000, IMPATIENCE_MS),
      ...[1, 2].map(() => ask(host.kernel, near, '10.0.1.2', 80, IMPATIENCE_MS)),
      ...[1, 2].map(() => ask(lab.client, '', host.ip, 8080, IMPATIENCE_MS)),
    ]);
    const [back, outside, ...balanced] = answers.map((answer) => answer.split(' ')[0]);
    assert.deepEqual([back, outside], ['task0', 'outside']);
    assert.deepEqual(balanced.sort(), ['task0', 'task0', 'task1', 'task1']);
  }

  const mac = '02:42:0a:00:01:15';
  const deletePorts = 'ip -br link show type veth | sed s/@.*// | xargs -n1 ip link del';
  const ofPorts = (settings: string) =>
    `bridge link | sed -E 's/^[0-9]+: ([^:@]+).*/\\1/' | xargs -I% bridge link set dev % ${settings}`;
  const damages: Record<string, [netns: string, command: string][]> = {
    'a forwarding entry that is gone': [
      [OVERLAY, `bridge fdb del ${mac} dev vxlan0 dst 192.168.90.2`],
    ],
    'one that leads elsewhere, and a neighbour': [
      [OVERLAY, `bridge fdb replace ${mac} dev vxlan0 dst 192.168.90.77`],
      [OVERLAY, 'ip neigh del 10.0.1.21 dev vxlan0'],
    ],
    'devices that are down': [
      [OVERLAY, 'ip link set br0 down'],
      [INGRESS, 'ip link set vxlan0 down'],
      ['ingress_sbox', 'ip link set eth1 down'],
      [near, 'ip link set eth0 down'],
      ['', 'ip link set swarm_gwbridge down'],
    ],
    'ports that do not forward, learn or flood': [
      [OVERLAY, ofPorts('state 0')],
      [INGRESS, ofPorts('learning off flood off')],
      ['', ofPorts('locked on')],
    ],
    'ports that are isolated, and a bridge that waits for others': [
      [OVERLAY, ofPorts('isolated on')],
      [INGRESS, 'ip link set br0 type bridge stp_state 1'],
    ],
    'devices without ARP': [
      [BALANCER, 'ip link set eth0 arp off'],
      [near, 'ip link set eth0 arp off'],
    ],
    'bridges and VXLAN devices that are gone': [
      [OVERLAY, 'ip link del br0'],
      [OVERLAY, 'ip link del vxlan0'],
      ['', 'ip link del swarm_gwbridge'],
    ],
    'ports that are gone': [[OVERLAY, deletePorts]],
    'addresses, routes and rules': [
      [BALANCER, 'ip addr flush dev eth0'],
      [near, 'ip route del default'],
      [near, 'ip rule del priority 1000'],
    ],
    settings: [
      [BALANCER, 'sysctl -qw net.ipv4.ip_forward=0'],
      ['', 'sysctl -qw net.ipv4.ip_forward=0'],
    ],
    'a bridge that does not forward': [
      ['', 'sysctl -qw net.ipv4.conf.swarm_gwbridge.forwarding=0'],
    ],
  };
  for (const [name, commands] of Object.entries(damages)) {
    test(name, async () => {
      for (const [netns, command] of commands) inside(host.kernel, netns, 'sh', '-c', command);
      // What the container has heard before would hide the damage for a while.
      inside(host.kernel, near, 'ip', 'neigh', 'flush', 'all');
      await eventually(works);
    });
  }

  test('names of namespaces that are gone', async () => {
    for (const netns of [OVERLAY, BALANCER, near]) {
      // The name is looked at with the next change inside.
      inside(host.kernel, netns, 'ip', 'link', 'set', 'lo', 'mtu', '60000');
      execFileSync('umount', ['--lazy', host.kernel.netnsPath(netns)]);
      rmSync(host.kernel.netnsPath(netns));
    }
    await eventually(() => {
      const names = host.kernel.netnsNames();
      assert.ok([OVERLAY, BALANCER, near].every((netns) => names.includes(netns)));
    });
    await eventually(works);
  });
});
