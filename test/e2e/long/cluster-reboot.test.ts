// @covers swarmctl/cluster/provision swarmctl/commands/cluster manager/nodes/maintenance

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { converges, type Lab, noLab } from '../lab.ts';
import { createShopCluster, shopCommands } from '../maintained-cluster.ts';
import type { Laptop } from '../package/laptop.ts';
import type { Machine } from '../package/machine.ts';
import { cluster, provisioningLab } from '../provisioning.ts';

describe('cluster reboot', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let machines: readonly Machine[];
  let vm1: Machine;
  const { background, ctl, dbHost, dbLog, nodesOf, nodeStates } = shopCommands(() => ({
    laptop,
    machines,
  }));
  const allActive = 'vm1:Ready:Active\nvm2:Ready:Active\nvm3:Ready:Active';
  const fetchFrom = ({ name }: Machine) => laptop.run('curl', '-fsSm', '5', `http://${name}:8080`);

  before(async () => {
    ({ lab, laptop, machines } = await provisioningLab(3));
    vm1 = machines[0] as Machine;
    await createShopCluster(laptop);
  });
  after(() => lab?.down());

  test('an interrupted reboot resumes, and reboots each machine once', async (t) => {
    assert.equal(await dbHost(), vm1);
    const plan = await cluster(laptop, 'reboot --dry-run');
    t.diagnostic(plan);
    assert.match(plan, /^vm1 +root@vm1 .* move 1 task, reboot +shop_db$/m);
    assert.match(plan, / leader .*\n\n/);
    assert.match(await cluster(laptop, 'reboot', 1), /use --yes to confirm/);

    const webDuringReboots: string[] = [];
    for (const machine of machines) {
      const other = machines.find((one) => one !== machine) as Machine;
      const replicas = 'swarmctl service ls -f name=shop_web --format {{.Replicas}}'.split(' ');
      machine.beforeBoot = async () =>
        webDuringReboots.push(await converges(() => other.run(...replicas)));
    }
    const first = background('reboot --yes');
    await first.printed(/ rebooted\n.* waiting for the node/s);
    first.child.kill('SIGKILL');
    const output = await cluster(laptop, 'reboot --yes');
    t.diagnostic(output);
    assert.match(output, /none; an interrupted run rebooted it\n.*restore; an interrupted/);

    assert.deepEqual(
      machines.map(({ reboots }) => reboots),
      [1, 1, 1],
    );
    assert.deepEqual(webDuringReboots, ['3/3', '3/3', '3/3']);
    assert.equal(await nodeStates(), allActive);
    assert.deepEqual(await nodesOf('shop_web'), ['vm1', 'vm2', 'vm3']);
    assert.equal(dbLog(vm1), 'start\nstop\nstart\n');
    for (const machine of machines) assert.equal(await fetchFrom(machine), 'hello');
    assert.doesNotMatch(await cluster(laptop, 'reboot --dry-run'), /interrupted/);
  });

  test('a machine that does not come back stops the reboot, and other commands work without it', async (t) => {
    const [reboots, log] = [vm1.reboots, dbLog(vm1)];
    const repair = new EventEmitter();
    const repaired = once(repair, 'done');
    vm1.beforeBoot = () => repaired;
    await ctl('node update --availability pause vm1');
    const failure = await cluster(laptop, 'reboot --yes --timeout 30s root@vm1', 1);
    t.diagnostic(failure);
    assert.match(failure, /stopped at vm1: the machine has not come back/);

    assert.match(await cluster(laptop, 'add root@vm3'), /nothing to do/);
    assert.match(await cluster(laptop, 'upgrade --skip vm1'), /nothing to do/);
    assert.match(await cluster(laptop, 'reboot --yes vm2', 1), /would lose the quorum/);
    assert.match(await cluster(laptop, 'remove --yes vm2', 1), /lose the quorum.*remove vm1/s);
    const refusal = await cluster(laptop, 'remove --yes vm1', 1);
    t.diagnostic(refusal);
    assert.match(refusal, /has the data of shop_db.*volume promote shop_db.*--abandon-data/s);

    const resumed = background('reboot --yes vm1');
    await resumed.printed(/vm1 +rebooting/);
    repair.emit('done');
    const { code, output } = await resumed.ended;
    assert.equal(code, 0, output);
    assert.equal(vm1.reboots, reboots + 1);
    assert.match(await nodeStates(), /vm1:Ready:Pause/);
    assert.equal(dbLog(vm1), `${log}stop\nstart\n`);
    await ctl('node update --availability active vm1');
  });
});
