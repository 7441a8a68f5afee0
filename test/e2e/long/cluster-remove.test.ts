// @covers swarmctl/cluster/provision swarmctl/commands/cluster manager/nodes/membership
// @covers swarmd/image-copies

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { programPath } from '../../support/tools.ts';
import { converges, type Lab, lines, noLab } from '../lab.ts';
import { BUSYBOX, createShopCluster, shopCommands, VOLUME } from '../maintained-cluster.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import { cluster, inNetwork, provisioningLab } from '../provisioning.ts';

describe('cluster remove and destroy', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let machines: readonly Machine[];
  let vm1: Machine;
  const { background, ctl, dbHost, dbLog, nodeStates } = shopCommands(() => ({ laptop, machines }));

  before(async () => {
    ({ lab, laptop, machines } = await provisioningLab(3));
    vm1 = machines[0] as Machine;
    await createShopCluster(laptop);
  });
  after(() => lab?.down());

  test("remove moves the data and a job's image off the context's own host", async (t) => {
    await assert.rejects(ctl('node rm vm3'), /must be demoted.*swarmctl cluster remove/s);
    await assert.rejects(ctl('leave'), /participating as a manager.*swarmctl cluster remove/s);
    await ctl(`run -d --name solo -v solo:/solo ${BUSYBOX} sleep 9999`);
    await ctl('commit solo report:1');
    await ctl('service create -d --name report --replicas 0 --init report:1 sleep 9999');

    const first = background('remove --yes root@vm1');
    await first.printed(/vm1 +demoting/);
    first.child.kill('SIGKILL');
    const { output: plan } = await first.ended;
    t.diagnostic(plan);
    assert.match(plan, /2 managers remain/);
    assert.match(plan, /container solo +kept/);
    assert.match(plan, /image report:1 +copied/);
    assert.match(plan, /DNS records \(shop\.test\)/);
    const output = await cluster(laptop, 'remove --yes vm1');
    t.diagnostic(output);
    assert.match(output, new RegExp(`shop_db +stale +${VOLUME}`));

    assert.equal(await nodeStates(), 'vm2:Ready:Active\nvm3:Ready:Active');
    assert.equal(dbLog(await dbHost()), `${dbLog(vm1)}start\n`);
    assert.doesNotMatch(await ctl('context inspect prod'), /\bvm1\b/);
    assert.equal(lines(await laptop.run(programPath('docker'), 'node', 'ls', '-q')).length, 2);
    await ctl('service scale report=1');
    await ctl('service rm report');
    assert.equal(await vm1.run('swarmctl', 'ps', '--format', '{{.Names}}'), 'solo');
    await vm1.run('swarmctl', 'rm', '-f', 'solo');
    assert.match(await cluster(laptop, 'remove --yes root@vm1'), /nothing to do/);
  });

  test('a removed machine joins again, and its old copy stays stale', async (t) => {
    const home = await dbHost();
    const output = await cluster(laptop, 'add root@vm1');
    t.diagnostic(output);
    assert.match(output, /stale copies, which nothing mounts: shop_db/);
    await ctl('service update --force shop_db');
    assert.equal(await dbHost(), home);
  });

  test('a dead machine is removed, and leaves when it comes back', async (t) => {
    await vm1.powerOff();
    await converges(async () => assert.match(await nodeStates(), /vm1:Down/));
    t.diagnostic(await cluster(laptop, 'remove --yes vm1'));
    assert.doesNotMatch(await nodeStates(), /\bvm1\b/);
    await vm1.boot();
    t.diagnostic(await cluster(laptop, 'remove --yes --delete-volumes root@vm1'));
    assert.equal(await vm1.run('swarmctl', 'volume', 'ls', '-q'), '');
    await cluster(laptop, 'add root@vm1');
  });

  test('destroy resumes after an unreachable machine, and leaves no port or rule', async (t) => {
    const home = await dbHost();
    const log = dbLog(home);
    assert.match(await cluster(laptop, 'destroy --yes', 1), /missing required argument/);
    assert.match(await cluster(laptop, 'destroy --yes vm1', 1), /context "vm1" does not exist/);
    await inNetwork(vm1, 'ip link set eth0 down');
    const partial = await cluster(laptop, 'destroy --yes prod', 1);
    t.diagnostic(partial);
    assert.match(partial, /have not left cluster prod:\n +root@vm1: (unreachable|.* timed out)/);
    assert.match(partial, new RegExp(`shop_db +live +${VOLUME}`));
    assert.equal(dbLog(home), `${log}stop\n`);
    await inNetwork(vm1, 'ip link set eth0 up');
    await inNetwork(vm1, 'ip route replace default via 192.168.77.1');
    t.diagnostic(await cluster(laptop, 'destroy --yes prod'));

    assert.equal(await ctl('context ls -q'), 'default');
    for (const machine of machines) {
      const sockets = lines(await machine.run('ss', '-Hlntup'));
      assert.deepEqual(
        sockets.filter((line) => !/"(sshd|containerd)"/.test(line)),
        [],
      );
      assert.doesNotMatch(
        await inNetwork(machine, 'nft list ruleset'),
        /8080|443|4789|ingress|gwbridge/,
      );
      assert.equal(await machine.run('swarmctl', 'ps', '-aq'), '');
    }

    const output = await cluster(laptop, 'create --name prod root@vm1 admin@vm2 root@vm3');
    assert.match(output, new RegExp(`${home.name}: has volumes from before: .*shop_db`));
    await ctl('stack deploy');
    assert.equal(dbLog(await dbHost()), `${log}stop\nstart\n`);
  });

  test('destroy --delete-volumes leaves no data', async (t) => {
    t.diagnostic(await cluster(laptop, 'destroy --yes --delete-volumes prod'));
    for (const machine of machines) {
      assert.ok(!existsSync(machine.file(VOLUME)), machine.name);
      assert.equal(await machine.run('find', '/var/lib/swarm/volumes', '-name', 'log'), '');
    }
  });
});
