// @covers swarmctl/cluster/provision netdriver/data-path netdriver/bridge

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { converges, type Lab, noLab } from '../lab.ts';
import { trustedImage } from '../package/bare-hosts.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import { cluster, firewall, inNetwork, provisioningLab, start } from '../provisioning.ts';

const PUBLIC = '--advertise-addr 203.0.113.0/24';

describe('a cluster on public addresses', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let vm1: Machine;
  let vm2: Machine;
  const swarmctl = (words: string) => laptop.run('swarmctl', ...words.split(' '));

  before(async () => {
    const hosts = await provisioningLab(2);
    ({ lab, laptop } = hosts);
    [vm1, vm2] = hosts.machines as [Machine, Machine];
    await laptop.run('ip', 'address', 'add', '203.0.113.99/24', 'dev', 'br0');
    for (const [index, machine] of hosts.machines.entries()) {
      await inNetwork(machine, `ip address add 203.0.113.${index + 1}/24 dev eth0`);
    }
    // An obstacle on every kernel, with or without WireGuard.
    await vm1.run(
      'systemd-run',
      '--unit=busy',
      '--socket-property=ListenDatagram=4792',
      'sleep',
      'infinity',
    );
    await firewall(vm2, 'udp dport 4792 drop');
  });
  after(() => lab?.down());

  test('where WireGuard is impossible, the flag fails and a terminal must agree', async () => {
    const hosts = `${PUBLIC} root@vm1 root@vm2`;
    const required = await cluster(laptop, `create --data-path-encryption wireguard ${hosts}`, 1);
    assert.match(required, /ERROR: root@vm1: the WireGuard port 4792\/udp is in use by s/);
    assert.match(required, /ERROR: root@vm2: port 4792\/udp at 203\.0\.113\.2 is blocked/);

    const none = await cluster(laptop, `create --dry-run --data-path-encryption none ${hosts}`);
    assert.doesNotMatch(none, /WireGuard|forged/);
    assert.match(none, /not encrypted, on public addresses/);

    const command = ['script', '-qec', `swarmctl cluster create ${hosts}`, '/dev/null'];
    const { child, printed, ended } = start(laptop, command);
    await printed(/4792\/udp is blocked.*can read it.*forged.*without encryption.*\[y\/N\]/s);
    child.stdin?.write('\n');
    const { code, output } = await ended;
    assert.equal(code, 1);
    assert.match(output, /Nothing was changed/);
  });

  test('a script proceeds with the warning, and so does adding a machine', async (t) => {
    const created = await cluster(laptop, `create ${PUBLIC} root@vm1`);
    t.diagnostic(created);
    assert.match(created, /WARNING: traffic between nodes would be unencrypted/);
    const added = await cluster(laptop, `add ${PUBLIC} root@vm2`);
    assert.match(added, /forged.*`swarmctl swarm update --data-path-encryption wireguard`/s);
    assert.match(added, /The cluster has 2 nodes/);
    const changed = await cluster(laptop, 'create --data-path-encryption wireguard root@vm1', 1);
    assert.match(changed, /the cluster exists with --data-path-encryption none/);
  });

  test('check lists what answers, sees a firewall, and its remedy closes the port', async (t) => {
    const image = trustedImage('whoami');
    const ports = [
      ...['8080:80', 'published=8081,target=80,allow=198.51.100.0/24'],
      ...['203.0.113.2:8082:80', '127.0.0.1:8083:80', 'published=8084,target=80,mode=host'],
    ].map((port) => `--publish ${port}`);
    await swarmctl(
      `service create --name web --mode global ${ports.join(' ')} --route web.localhost:80 ${image}`,
    );
    await swarmctl(
      `service create --name db --publish 5432:5432 ${trustedImage('busybox')} httpd -f -p 5432`,
    );
    await vm2.run('swarmctl', 'run', '-d', '--name', 'solo', '-p', '8085:80', image);
    vm1.write(
      '/etc/swarm/swarmd.yaml',
      'metrics-addr: 0.0.0.0:9323\nuser-api-addr: 0.0.0.0:2378\n',
    );
    await vm1.run('systemctl', 'restart', 'swarmd');
    await firewall(vm2, 'ip saddr 203.0.113.99 tcp dport 7946 drop');

    const output = await converges(async () => {
      const text = await cluster(laptop, 'check');
      assert.match(text, /swarmd: metrics/);
      return text;
    });
    t.diagnostic(output);
    const rows = output.split('\n').filter((line) => /^\d+\/(tcp|udp) /.test(line));
    assert.deepEqual(
      rows.map((row) => row.replace(/ {3,}/g, '|').replace(/process s\w+/, 'process')),
      [
        '22/tcp|all|all|sshd|anyone: SSH is never filtered|-',
        '80/tcp|all|all|routes|anyone, or as each route allows|open',
        '443/tcp|all|all|routes|anyone, or as each route allows|open',
        '2377/tcp|all IPv4|vm1|swarmd: Raft|mutual TLS, or a join token|open',
        "2378/tcp|all IPv4|vm1|swarmd: user API|a user's certificate or token|open",
        "4789/udp|all|all|VXLAN|members' source addresses|-",
        '4792/udp|all|vm1|process|anyone: swarmd does not filter it|-',
        '5432/tcp|all|all|service db|anyone|open',
        '7946/tcp|all IPv4|vm1|swarmd: gossip|mutual TLS|open',
        '7946/tcp|all IPv4|vm2|swarmd: gossip|mutual TLS|no answer',
        '8080/tcp|all|all|service web|anyone|open',
        '8081/tcp|all|all|service web|only 198.51.100.0/24|no answer',
        '8082/tcp|203.0.113.2|vm2|service web|anyone|open',
        '8084/tcp|all|all|service web|anyone|open',
        '8085/tcp|all IPv4|vm2|container solo|anyone|open',
        '9323/tcp|all IPv4|vm1|swarmd: metrics|anyone|open',
      ],
    );
    assert.match(output, /WARNING: vm1: port 9323\/tcp .*\n.*\n.*metrics-addr/);
    await swarmctl(/PostgreSQL.*?"swarmctl ([^"]+)"/s.exec(output)?.[1] ?? '');
    assert.doesNotMatch(await cluster(laptop, 'check'), /5432/);
  });

  test('check and upgrade name a filter that only reports, and their command ends that', async () => {
    await swarmctl('swarm update --data-path-filter report');
    const remedy = /only reported.*?`swarmctl (swarm update [^`]+)`/s;
    assert.match(await cluster(laptop, 'upgrade'), remedy);
    const output = await cluster(laptop, 'check');
    assert.match(output, /VXLAN +anyone: the filter only reports/);
    await swarmctl(remedy.exec(output)?.[1] ?? '');
    assert.doesNotMatch(await cluster(laptop, 'upgrade'), remedy);
  });
});
