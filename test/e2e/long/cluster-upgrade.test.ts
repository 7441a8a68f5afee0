// @covers swarmctl/cluster/provision swarmctl/cluster/release packaging
// @needs package:last

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VERSION } from '../../../common/base/version.ts';
import { upgradedRelease } from '../../compat/releases.ts';
import { onEnd } from '../../support/cleanup.ts';
import { converges, noLab } from '../lab.ts';
import { bareHosts } from '../package/bare-hosts.ts';
import { processes } from '../package/installation.ts';
import type { Machine } from '../package/machine.ts';
import { clusterSpec, formOldCluster, nodeVersions } from '../package/old-cluster.ts';
import { quickRelease } from '../package/quick-release.ts';
import { ask, Requests } from '../package/requests.ts';

const old = upgradedRelease();

test(`cluster upgrade from ${old.version} fails no request and restarts no task`, {
  skip: noLab,
}, async (t) => {
  const release = quickRelease();
  const { machines, laptop, lab } = await bareHosts(4);
  onEnd(t, () => lab.down());
  const [vm1, , , worker] = machines as [Machine, Machine, Machine, Machine];
  const onAll = (...command: string[]) => Promise.all(machines.map((each) => each.run(...command)));
  await laptop.installClient(release);
  await formOldCluster(machines, 3, old);
  await vm1.run('swarmctl', 'swarm', 'update', '--autolock');
  // As on Ubuntu, where apt restarts every service whose programs have changed.
  await worker.run('apt-get', 'install', '-y', '--no-install-recommends', 'needrestart');
  worker.write('/etc/needrestart/conf.d/automatic.conf', "$nrconf{restart} = 'a';\n");
  // A restart that outlasts three default heartbeat periods, as on a busy machine.
  worker.write(
    '/etc/systemd/system/swarmd.service.d/slow.conf',
    '[Service]\nExecStartPre=sleep 17\n',
  );
  await converges(() => Promise.all(machines.map((machine) => ask(machine))));
  const state = async () => ({
    tasks: await vm1.run('swarmctl', 'service', 'ps', '-q', 'web'),
    processes: await Promise.all(machines.map(processes)),
    spec: await clusterSpec(vm1),
    configuration: await onAll('cat', '/etc/swarm/swarmd.yaml'),
  });
  const before = await state();
  const roles = await vm1.run(
    'swarmctl',
    'node',
    'ls',
    '--format',
    '{{.Hostname}} {{.ManagerStatus}}',
  );
  const leader = machines.find(({ name }) => roles.includes(`${name} Leader`)) as Machine;
  const upgrade = [
    'swarmctl',
    'cluster',
    'upgrade',
    'admin@vm4',
    'root@vm1',
    'admin@vm2',
    'root@vm3',
  ];

  const requests = new Requests(machines);
  onEnd(t, () => requests.stop());
  const output = await laptop.run(...upgrade);
  t.diagnostic(output);
  await worker.run('rm', '-r', '/etc/systemd/system/swarmd.service.d');
  await worker.run('systemctl', 'daemon-reload');
  await worker.run('apt-get', 'install', '-y', '--reinstall', 'containerd', 'runc');
  t.diagnostic(`${await requests.stop()} requests were answered`);

  assert.deepEqual(await state(), before);
  assert.deepEqual(
    await nodeVersions(vm1),
    machines.map(() => VERSION),
  );
  assert.deepEqual(output.match(/vm\d(?= +installing)/g)?.slice(2), [leader.name, worker.name]);
  const [backup = ''] = /\/var\/backups\S+/.exec(output) ?? [];
  assert.match(await leader.run('tar', '-tf', backup), /manifest/);
  assert.equal(await leader.run('stat', '-c', '%a', backup), '600');

  const invocations = () => onAll('systemctl', 'show', '-p', 'InvocationID', 'swarmd');
  const started = await invocations();
  assert.match(await laptop.run(...upgrade), /nothing to do/);
  assert.deepEqual(await invocations(), started);
});
