// @covers swarmctl/cluster/provision swarmctl/commands/cluster

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { converges, type Lab, noLab } from '../lab.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import { cluster, provisioningLab, start } from '../provisioning.ts';

describe('cluster add', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let vm1: Machine;
  let vm2: Machine;

  before(async () => {
    const hosts = await provisioningLab(2);
    ({ lab, laptop } = hosts);
    [vm1, vm2] = hosts.machines as [Machine, Machine];
    await cluster(laptop, 'create admin@vm1');
  });
  after(() => lab?.down());

  test('add survives a power cut during dpkg, and a dropped connection', async () => {
    const add = () => start(laptop, ['swarmctl', 'cluster', 'add', 'root@vm2']);
    const first = add();
    await first.printed(/installing/);
    await converges(async () =>
      assert.match(readFileSync(vm2.file('/var/log/dpkg.log'), 'utf8'), /installed containerd/),
    );
    first.child.kill('SIGKILL');
    await vm2.powerOff();
    await vm2.boot();

    const second = add();
    await second.printed(/installing/);
    const sshd = await vm2.run('ss', '-Htnp', 'state', 'established', 'sport', '22');
    await vm2.run('sh', '-c', 'kill "$@"', 'sh', ...(sshd.match(/(?<=pid=)\d+/g) ?? []));
    const { code, output } = await second.ended;
    assert.equal(code, 0, output);
    assert.match(output, /reconnecting/);
    const format = '{{.Hostname}} {{.Status}} {{.ManagerStatus}}';
    assert.equal(
      await laptop.run('swarmctl', 'node', 'ls', '--format', format),
      'vm1 Ready Leader\nvm2 Ready',
    );
    assert.equal(await vm2.run('dpkg', '--audit'), '');
    assert.match(await cluster(laptop, 'add root@vm2'), /nothing to do/);
    assert.match(await cluster(laptop, 'check'), /2 machines passed/);
  });

  test('add and check name a node that moved to another cluster, a stopped and a locked one', async () => {
    await vm2.run('swarmctl', 'leave');
    await vm2.run('swarmctl', 'init', '--autolock');
    assert.match(await cluster(laptop, 'add root@vm2', 1), /vm2: member of another cluster/);
    await vm2.run('systemctl', 'stop', 'swarmd');
    assert.match(await cluster(laptop, 'check', 1), /vm2: .* swarmd does not respond/);
    await vm2.run('systemctl', 'start', 'swarmd');
    assert.match(await cluster(laptop, 'create root@vm2', 1), /vm2: locked manager/);
  });

  test('removing the package removes the docker link', async () => {
    assert.equal(await vm1.run('ls', '/usr/local/bin'), 'docker');
    await vm1.run('dpkg', '--remove', 'swarm-ts');
    assert.equal(await vm1.run('ls', '/usr/local/bin'), '');
  });
});
