// @covers swarmctl/cluster/provision swarmctl/commands/cluster

import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { converges, type Lab, noLab } from '../lab.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import {
  cluster,
  firewall,
  inNetwork,
  PASSWORD,
  provisioningLab,
  requireSudoPassword,
  start,
} from '../provisioning.ts';

const ALL = 'root@vm1 root@vm2 root@vm3';

describe('the checks before an installation', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let vm1: Machine;
  let vm2: Machine;
  let vm3: Machine;
  let knownHosts: string;

  before(async () => {
    const hosts = await provisioningLab(3);
    ({ lab, laptop } = hosts);
    [vm1, vm2, vm3] = hosts.machines as [Machine, Machine, Machine];
    knownHosts = readFileSync(join(laptop.home, '.ssh/known_hosts'), 'utf8');
    laptop.env['SWARM_SSH_REUSE'] = '0';
    for (const path of ['/usr/bin/ip', '/usr/bin/ss']) rmSync(vm1.file(path));
  });
  after(() => lab?.down());

  afterEach(async () => {
    laptop.write('.ssh/known_hosts', knownHosts);
    laptop.write('.ssh/config', '');
    for (const machine of [vm1, vm2, vm3]) {
      await firewall(machine);
      for (const path of ['/var/cache/swarm-ts', '/usr/bin/swarmd']) {
        assert.ok(!existsSync(machine.file(path)), `${machine.name} has ${path}`);
      }
    }
    assert.ok(!existsSync(join(laptop.home, '.docker')));
  });

  test('fresh machines pass, and a dry run shows the plan', async () => {
    assert.match(await cluster(laptop, `check ${ALL}`), /3 machines passed/);
    const plan = await cluster(laptop, `create --dry-run --managers 1 ${ALL}`);
    assert.match(plan, /vm1 +192\.168\.77\.101 +manager +install \S+, create the cluster/);
    assert.match(plan, /vm3 +192\.168\.77\.103 +worker +install \S+, join/);
  });

  test('one run names blocked and used ports, the system, a duplicate and a missing release', async (t) => {
    await firewall(vm1, `ip saddr ${vm3.address} tcp dport 2377 drop`);
    await firewall(vm2, 'udp dport 4789 drop', 'tcp dport 7946 reject with tcp reset');
    const release = readFileSync(vm3.file('/usr/lib/os-release'));
    vm3.write('/usr/lib/os-release', 'ID=debian\nVERSION_ID=11\nPRETTY_NAME="Debian 11"\n');
    t.after(() => vm3.write('/usr/lib/os-release', release));
    const listen = ['443', '7946'].map((port) => `--socket-property=ListenStream=${port}`);
    await vm3.run('systemd-run', '--unit=busy', ...listen, 'sleep', 'infinity');
    t.after(() => vm3.run('systemctl', 'stop', 'busy.socket', 'busy.service'));

    const output = await cluster(laptop, `create --release missing ${ALL} admin@vm1`, 1);
    assert.match(output, /ERROR: root@vm1: port 2377\/tcp .* from root@vm3 \(timeout\)/);
    assert.match(output, /ERROR: root@vm2: port 4789\/udp .* from root@vm1, root@vm3/);
    assert.match(output, /ERROR: root@vm2: port 7946\/tcp .*connection refused/);
    assert.match(output, /ERROR: root@vm3: unsupported system: Debian 11/);
    assert.match(output, /ERROR: root@vm3: port 7946\/tcp is in use by systemd/);
    assert.match(output, /WARNING: root@vm3: port 443\/tcp is in use/);
    assert.match(output, /ERROR: admin@vm1: the same machine as root@vm1/);
    assert.match(output, /ERROR: cannot get the server package/);
    assert.match(output, /Found 7 problems/);
  });

  test('one run names a wrong key, a changed and an unknown host key, and a closed port', async () => {
    const [first = ''] = knownHosts.split('\n');
    laptop.write('.ssh/known_hosts', `${first}\n${first.replace(/^\S+/, 'vm2')}\n`);
    await laptop.run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', 'wrong');
    laptop.write('.ssh/config', 'BatchMode yes\nHost vm1\nIdentityFile ~/wrong\n');
    const output = await cluster(laptop, `create ${ALL} root@vm1:23`, 1);
    assert.match(output, /root@vm1: SSH authentication failed/);
    assert.match(output, /root@vm2: the SSH host key has changed/);
    assert.match(output, /root@vm3: the SSH host key is not trusted/);
    assert.match(output, /root@vm1:23: unreachable over SSH: .*refused/);
  });

  test('the failure of a jump host is named, although a shared connection hides it', async () => {
    laptop.write('.ssh/config', 'BatchMode yes\nHost vm2\nProxyJump nobody@vm1\n');
    const command = ['env', 'SWARM_SSH_REUSE=1', 'swarmctl', 'cluster', 'check', 'root@vm2'];
    assert.match((await laptop.tryRun(...command)).stderr, /authentication failed: nobody@vm1/);
  });

  test('a terminal gets one prompt at a time, and may decline the plan', async () => {
    await Promise.all([vm2, vm3].map(requireSudoPassword));
    assert.match(await cluster(laptop, 'create admin@vm2', 1), /sudo requires a password/);
    laptop.write('.ssh/known_hosts', '');
    const command = 'swarmctl cluster create root@vm1 admin@vm2 admin@vm3';
    const { child, printed, ended } = start(laptop, ['script', '-qec', command, '/dev/null']);
    const dialogue = [
      [/host 'vm1.*?\)\? $/s, 'yes'],
      [/host 'vm2.*?\)\? $/s, 'yes'],
      [/password for admin@vm2: $/, 'mistyped'],
      [/rejected; password for admin@vm2: $/, PASSWORD],
      [/host 'vm3.*?\)\? $/s, 'yes'],
      [/add admin to group swarm.*\[y\/N\]/s, 'n'],
    ] as const;
    for (const [question, answer] of dialogue) {
      await printed(question);
      child.stdin?.write(`${answer}\n`);
    }
    const { code, output } = await ended;
    assert.equal(code, 1);
    assert.match(output, /Nothing was changed/);
    assert.doesNotMatch(output, /horse|mistyped/);
  });

  test('a path that drops large packets is named with its MTU', async () => {
    await firewall(vm2, `ip saddr ${vm1.address} meta length > 1400 drop`);
    const output = await cluster(laptop, 'check root@vm1 root@vm2', 1);
    assert.match(output, /root@vm2: the path MTU from root@vm1 .*\n.* to 1400/);
    assert.match(output, /connections from root@vm2 to port 2377\/tcp .* stall/);
  });

  test('an interrupted check leaves no listener', async () => {
    await firewall(vm1, 'tcp dport 2377 drop');
    const { child } = start(laptop, ['swarmctl', 'cluster', 'check', 'root@vm1', 'root@vm2']);
    await converges(async () => assert.match(await inNetwork(vm2, 'ss -ltn'), /:7946/));
    child.kill('SIGKILL');
    await converges(async () => assert.doesNotMatch(await inNetwork(vm2, 'ss -ltn'), /:7946/));
  });

  test('the reachable private network is chosen, unless a flag names another', async () => {
    for (const [index, machine] of [vm1, vm2, vm3].entries()) {
      const commands = [
        'link add isolated up type bridge',
        `address add 10.9.0.${index + 1}/24 dev isolated`,
        'address add 10.0.2.15/24 dev isolated',
        `address add 203.0.113.${index + 1}/24 dev eth0`,
        `address add fd00:77::${index + 1}/64 dev eth0 nodad`,
      ];
      await inNetwork(machine, 'ip -batch -', commands.join('\n'));
    }
    const check = (flag: string, code = 0) =>
      cluster(laptop, `check --advertise-addr ${flag} ${ALL}`, code);
    assert.match(await cluster(laptop, `check ${ALL}`), /vm2 +192\.168\.77\.102/);
    assert.match(await check('fd00:77::/64'), /vm2 +fd00:77::2/);
    assert.match(await check('vm1=203.0.113.1'), /vm2 +203\.0\.113\.2.*Traffic between nodes/s);
    assert.match(await check('isolated', 1), /at 10\.9\.0\.2 is blocked/);
    assert.match(await check('eth9', 1), /no unique address matches "eth9"/);
  });

  test('Docker is a warning, and its swarm mode an error, also when it starts only at boot', async () => {
    await vm3.run(
      'sh',
      '-c',
      'apt-get update && apt-get install -y --no-install-recommends docker.io',
    );
    assert.match(await cluster(laptop, `check ${ALL}`), /WARNING: root@vm3: Docker is running/);
    await vm3.run('docker', 'swarm', 'init', '--advertise-addr', vm3.address);
    assert.match(await cluster(laptop, `create ${ALL}`, 1), /vm3: Docker runs in swarm mode/);
    await vm3.run('systemctl', 'stop', 'docker');
    assert.match(await cluster(laptop, `create ${ALL}`, 1), /vm3: Docker will start in swarm mode/);
  });
});
