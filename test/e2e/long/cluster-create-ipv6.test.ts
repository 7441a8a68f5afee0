// @covers swarmctl/cluster/provision swarmd/membership/addresses

import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { test } from 'node:test';
import { noLab } from '../lab.ts';
import type { Machine } from '../package/machine.ts';
import { cluster, inNetwork, provisioningLab } from '../provisioning.ts';

test('create continues after apt failed, on IPv6-only machines with options', {
  skip: noLab,
}, async (t) => {
  const { lab, laptop, machines } = await provisioningLab(2);
  t.after(() => lab.down());
  const [vm1, vm2] = machines as [Machine, Machine];
  await laptop.run('ip', 'address', 'add', 'fd00:78::99/64', 'dev', 'br0', 'nodad');
  for (const [index, machine] of machines.entries()) {
    await inNetwork(machine, `ip address add fd00:78::${index + 1}/64 dev eth0 nodad`);
    await inNetwork(machine, 'ip -4 address flush dev eth0');
  }
  laptop.write('.ssh/config', 'Host *::1\nHostKeyAlias vm1\nHost *::2\nHostKeyAlias vm2\n');
  const options = '--name six --data-path-port 5789 --default-addr-pool 10.44.0.0/16';
  const create = `create ${options} admin@fd00:78::1 root@[fd00:78::2]:22`;

  const sources = vm2.file('/etc/apt/sources.list');
  renameSync(sources, `${sources}.off`);
  assert.match(
    await cluster(laptop, create, 1),
    /22: the installation failed.*no installation candidate/s,
  );
  assert.match(await vm1.run('swarmctl', 'info'), /Swarm: inactive/);
  renameSync(`${sources}.off`, sources);

  assert.match(await cluster(laptop, create), /ready: 2 nodes, 1 manager/);
  assert.match(await cluster(laptop, create), /nothing to do/);
  assert.match(await cluster(laptop, 'check'), /vm2 +fd00:78::2 +worker/);
  assert.match(await inNetwork(vm2, 'ss -lun'), /:5789/);
  const network = (...words: string[]) =>
    laptop.run('swarmctl', '--context=six', 'network', ...words);
  assert.match(await network('inspect', 'ingress'), /"10\.44\./);
  await network('doctor');
});
