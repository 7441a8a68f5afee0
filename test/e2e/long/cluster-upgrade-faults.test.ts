// @covers swarmctl/cluster/provision swarmctl/cluster/release packaging
// @needs package:0.2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { VERSION } from '../../../common/base/version.ts';
import { RELEASE_0_2_0 } from '../../compat/releases.ts';
import { converges, noLab } from '../lab.ts';
import { type BareHosts, bareHosts, trustedImage } from '../package/bare-hosts.ts';
import { processes } from '../package/installation.ts';
import type { Machine } from '../package/machine.ts';
import { clusterSpec, formOldCluster, nodeVersions } from '../package/old-cluster.ts';
import { quickRelease } from '../package/quick-release.ts';
import { releasePackage } from '../package/revision.ts';

/** Its package does not depend on haproxy, so the upgrade needs a new dependency. */
const OLD = RELEASE_0_2_0.version;
const UPGRADE = ['swarmctl', 'cluster', 'upgrade'];
const DROP_IN = '/etc/systemd/system/swarmd.service.d/fault.conf';
const ONLY_OLD_STARTS = `[Service]
ExecStartPre=sh -c 'dpkg-query --show swarm-ts | grep -qF ${OLD} || { echo injected fault; sleep 1; exit 1; }'
`;

// Each test continues with the cluster that the previous one left.
describe('cluster upgrade with faults', { skip: noLab }, () => {
  let hosts: BareHosts;
  let vm1: Machine;
  let vm2: Machine;
  let vm3: Machine;
  let spec: unknown;
  const installed = (machine: Machine) =>
    machine.run('dpkg-query', '--show', 'swarm-ts').then((line) => line.split('\t')[1]);

  async function failure(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await hosts.laptop.tryRun(...UPGRADE, ...args);
    assert.equal(code, 1, stdout + stderr);
    return stderr;
  }

  before(async () => {
    const release = quickRelease();
    hosts = await bareHosts(3);
    [vm1, vm2, vm3] = hosts.machines as [Machine, Machine, Machine];
    await hosts.laptop.installClient(release);
    await formOldCluster(hosts.machines, 1, RELEASE_0_2_0);
    await vm1.run('swarmctl', 'swarm', 'update', '--autolock');
    spec = await clusterSpec(vm1);
    await hosts.laptop.run(
      'swarmctl',
      'context',
      'create',
      'old',
      '--docker',
      'host=ssh://root@vm1',
    );
    await hosts.laptop.run('swarmctl', 'context', 'use', 'old');
  });
  after(() => hosts?.lab.down());

  test('names the problems of all nodes before it uploads anything', async () => {
    await vm1.run('apt-mark', 'hold', 'swarm-ts');
    await vm2.run('sed', '-i', '$a no-such-option: 1', '/etc/swarm/swarmd.yaml');
    const text = await failure('root@vm2');
    await vm1.run('apt-mark', 'unhold', 'swarm-ts');
    await vm2.run('sed', '-i', '$d', '/etc/swarm/swarmd.yaml');
    assert.match(text, /vm1: the package is on hold/);
    assert.match(text, /vm2: invalid configuration.*no-such-option/s);
    assert.match(text, /vm3: no SSH destination/);
    assert.match(await failure('--skip', 'vm9'), /no such node/);
    await hosts.laptop.run(...UPGRADE, '--dry-run', 'root@vm2', 'root@vm3');
    assert.ok(!existsSync(vm1.file('/var/cache/swarm-ts')));
  });

  test('upgrades no node if one cannot get a new dependency', async () => {
    await vm3.run('mv', '/etc/apt/sources.list', '/root');
    const text = await failure('root@vm1', 'root@vm2', 'root@vm3');
    await vm3.run('mv', '/root/sources.list', '/etc/apt');
    assert.match(text, /vm3: apt cannot fetch.*haproxy/s);
    assert.equal(await installed(vm1), OLD);
  });

  test('the only manager is upgraded and unlocked although the client is killed', async () => {
    const pids = await processes(vm1);
    // The context has recorded the hosts of the previous run.
    const client = hosts.laptop.spawn(UPGRADE, 'ignore');
    const exited = once(client, 'exit');
    await converges(async () => assert.ok(existsSync(vm1.file('/var/log/swarm-ts-install.log'))));
    client.kill('SIGKILL');
    await exited;
    await converges(async () => assert.deepEqual(await nodeVersions(vm1), [VERSION, OLD, OLD]));
    assert.deepEqual(await processes(vm1), pids);
  });

  test('stops at a node that does not come back, and its way back works', async (t) => {
    vm2.write(DROP_IN, ONLY_OLD_STARTS);
    await converges(() => hosts.laptop.run(...UPGRADE, '--dry-run'));
    const text = await failure('--timeout', '5s');
    t.diagnostic(text);
    assert.match(text, /stopped at vm2: swarmd is not running.*injected fault.*Not upgraded: vm3/s);
    assert.match(await failure('--timeout', '1s'), /stopped at vm2/);
    assert.equal(await installed(vm3), OLD);
    assert.deepEqual(await clusterSpec(vm1), spec);

    const wayBack = /apt-get install .*/.exec(text)?.[0].split(' ') ?? [];
    vm2.write(`/swarm-ts_${OLD}_amd64.deb`, readFileSync(releasePackage(RELEASE_0_2_0)));
    await vm2.run(...wayBack, '-y', '-o', 'Dpkg::Options::=--force-confold');
    await converges(async () => {
      assert.match(await hosts.laptop.run(...UPGRADE, '--dry-run'), /vm2 .* upgrade to/);
    });
    await vm2.run('rm', DROP_IN);
  });

  test('skips a node, and restarts a daemon that the package left running', async () => {
    vm3.write('/usr/sbin/policy-rc.d', '#!/bin/sh\nexit 101\n');
    await vm3.run('chmod', '+x', '/usr/sbin/policy-rc.d');
    await vm3.run(
      'sh',
      '-c',
      'apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold /var/cache/swarm-ts/*.deb',
    );
    const output = await hosts.laptop.run(...UPGRADE, '--skip', 'vm2');
    assert.match(output, /vm3 .* which is installed.*Skipped: vm2/s);
    assert.deepEqual(await nodeVersions(vm1), [VERSION, OLD, VERSION]);
    await hosts.laptop.run(...UPGRADE);
    assert.deepEqual(await nodeVersions(vm1), [VERSION, VERSION, VERSION]);
  });

  test('routes work, which need the new feature level and the new dependency', async () => {
    await assert.rejects(vm1.run('systemctl', 'is-active', 'haproxy'));
    await vm1.run('swarmctl', 'route', 'config', '--http-port', '8080');
    const route = ['--route', 'site.test:80,tls=off'];
    await vm1.run('swarmctl', 'service', 'create', ...route, trustedImage('whoami'));
    const request = ['curl', '-fsS', '-H', 'Host: site.test', 'http://vm3:8080/'];
    assert.match(await hosts.laptop.run(...request), /host=/);
  });
});
