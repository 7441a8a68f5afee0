// @covers swarmctl/cluster/provision swarmctl/cluster/release swarmctl/commands/cluster
// @covers swarmctl/client/ssh packaging swarmd/supervision

import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { access } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { programPath } from '../../support/tools.ts';
import { converges, type Lab, noLab } from '../lab.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import {
  cluster,
  firewall,
  PASSWORD,
  provisioningLab,
  requireSudoPassword,
  start,
} from '../provisioning.ts';

/** `inner` is vm3, behind the jump host vm2. */
const HOSTS = 'admin@vm1 root@vm2 inner';
const REVERSED = 'inner root@vm2 admin@vm1';
const NODE_FORMAT = '{{.Hostname}} {{.Status}}{{if .ManagerStatus}} manager{{end}}';
const MEMBERSHIP = '/var/lib/swarm/swarm';
const FOUNDERS = 'vm1 Ready manager\nvm2 Ready manager\nvm3 Ready manager';

/** Takes dpkg's lock with F_SETLKW, as cloud-init's apt would. */
const HOLD_LOCK = `open F, '>', '/var/lib/dpkg/lock-frontend'; my $lock = pack 's x62', 1; fcntl F, 7, $lock or die; sleep`;
const LOG_ARGUMENTS = '#!/bin/sh\necho "$*" >>"$0.log"\nexec "/usr/bin/$(basename "$0")" "$@"\n';

describe('cluster create', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let vm1: Machine;
  let vm2: Machine;
  let vm3: Machine;
  let vm4: Machine;

  const create = (hosts: string) => start(laptop, `swarmctl cluster create ${hosts}`.split(' '));
  const nodes = (client = 'swarmctl') => laptop.run(client, 'node', 'ls', '--format', NODE_FORMAT);
  const read = (machine: Machine, path: string) => readFileSync(machine.file(path), 'utf8');

  async function interrupt(hosts: string, step: RegExp, until = async () => {}): Promise<void> {
    const { child, printed, ended } = create(hosts);
    await printed(step);
    await converges(until);
    child.kill('SIGKILL');
    await ended;
  }

  before(async () => {
    const hosts = await provisioningLab(4);
    ({ lab, laptop } = hosts);
    [vm1, vm2, vm3, vm4] = hosts.machines as [Machine, Machine, Machine, Machine];
    await requireSudoPassword(vm1);
    laptop.env['SWARM_SUDO_PASSWORD'] = PASSWORD;
    vm1.write('/home/admin/.bashrc', 'printf welcome; echo notice >&2\n');
    laptop.write('.ssh/config', `Host inner\nHostName ${vm3.address}\nProxyJump root@vm2\n`);
    await firewall(vm3, `ip saddr != ${vm2.address} tcp dport 22 reject`);
    laptop.write('bin/ssh', LOG_ARGUMENTS, 0o755);
    for (const program of ['sh', 'sudo', 'perl', 'swarmctl']) {
      for (const machine of [vm1, vm2]) {
        machine.write(
          `/usr/local/bin/${program}`,
          LOG_ARGUMENTS.replace('"$0.log"', '/tmp/argv.$(id -u)'),
        );
        await machine.run('chmod', '+x', `/usr/local/bin/${program}`);
      }
    }
  });
  after(() => lab?.down());

  test('interrupted at every step, and run again in any order, create finishes', async () => {
    await vm2.run(
      'systemd-run',
      '--unit=other-apt',
      'perl',
      '-e',
      HOLD_LOCK.replaceAll('$', '$$$$'),
    );
    await interrupt(HOSTS, /uploading/);
    await interrupt(REVERSED, /vm2 +installing .* after another apt/, async () =>
      assert.match(read(vm2, '/var/log/swarm-ts-install.log'), /locked by/),
    );
    await interrupt(HOSTS, /vm2: waiting for an earlier installation/);
    await vm2.run('systemctl', 'stop', 'other-apt');
    await interrupt(HOSTS, /creating the cluster/, () => access(vm1.file(MEMBERSHIP)));
    await interrupt(REVERSED, /joining/, () => access(vm3.file(MEMBERSHIP)));
    assert.match(await cluster(laptop, `create ${HOSTS}`), /ready: 3 nodes, 3 managers/);
    assert.equal(await nodes(), FOUNDERS);
    for (const machine of [vm1, vm2, vm3]) await machine.run('buildah', '--version');
  });

  test('no token or password was an argument', async () => {
    const remote = await Promise.all([vm1, vm2].map((vm) => vm.run('sh', '-c', 'cat /tmp/argv.*')));
    for (const log of [readFileSync(join(laptop.home, 'bin/ssh.log'), 'utf8'), ...remote]) {
      assert.match(log, /read -r/);
      assert.doesNotMatch(log, /SWMTKN|horse/);
    }
  });

  test('on a finished cluster it changes nothing, and gives another laptop a context', async () => {
    const state = () =>
      Promise.all([
        ...[vm1, vm2, vm3].flatMap((vm) => [
          vm.run('systemctl', 'show', '-p', 'InvocationID', 'swarmd'),
          vm.run('stat', '-c', '%y', '/var/log/swarm-ts-install.log', '/etc/group'),
        ]),
        laptop.run('swarmctl', 'node', 'ls', '-q'),
      ]);
    const [earlier, contexts] = [await state(), await laptop.run('swarmctl', 'context', 'ls')];
    assert.match(await cluster(laptop, `create --release missing ${REVERSED}`), /nothing to do/);
    assert.equal(await laptop.run('swarmctl', 'context', 'ls'), contexts);

    rmSync(join(laptop.home, '.docker'), { recursive: true });
    await laptop.run('swarmctl', 'context', 'create', 'vm1', '--docker', 'host=ssh://root@vm4');
    assert.match(await cluster(laptop, `create --name vm1 ${HOSTS}`, 1), /"vm1" already exists/);
    assert.match(await cluster(laptop, `create ${HOSTS}`), /"vm1-2" \(ssh:\/\/admin@vm1\)/);
    assert.match(await laptop.run('swarmctl', 'context', 'ls'), /^vm1 .*root@vm4/m);
    assert.deepEqual(await state(), earlier);
  });

  test('the docker CLI works with the context', async () => {
    vm1.write('/home/admin/.bashrc', '');
    assert.equal(await nodes(programPath('docker')), FOUNDERS);
  });

  test('a member of another cluster is refused before anything is installed', async () => {
    for (const hosts of ['root@vm2 root@vm4', 'root@vm2', `root@vm4 ${HOSTS}`]) {
      assert.match(await cluster(laptop, `create ${hosts}`, 1), /vm2.*: member of another cluster/);
    }
    assert.ok(!existsSync(vm4.file('/var/log/swarm-ts-install.log')));
  });

  test('add and check probe the ports that members hold', async (t) => {
    t.after(() => firewall(vm2));
    await firewall(vm2, `ip saddr { ${vm1.address}, ${vm4.address} } udp dport 4789 drop`);
    assert.match(
      await cluster(laptop, 'add root@vm4', 1),
      /vm2: port 4789\/udp .* from root@vm4 \(/,
    );
    assert.match(await cluster(laptop, 'check', 1), /vm2: port 4789\/udp .* from admin@vm1 \(/);
  });
});
