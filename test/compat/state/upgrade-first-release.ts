import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { IS_IPV6, Lab, noLab, script } from '../../e2e/lab.ts';
import {
  installOn,
  powerCycle,
  runningContainers,
  upgradeTogether,
} from '../../e2e/upgrade-steps.ts';
import { checkoutOf } from '../checkout.ts';
import { RELEASE_0_3_0, RELEASES } from '../releases.ts';
import {
  assertAcceptsChanges,
  assertWorkloadRuns,
  deployWorkload,
  recoverManager,
} from './workload.ts';

const skip = noLab ?? (IS_IPV6 && 'the first release has no IPv6');
const [{ commit }] = RELEASES;

after(async () => skip || (await script('down')));

// Unlike the fixtures, this covers what the old daemon left in the kernel.
describe(`an upgrade of all nodes together from ${commit}`, { skip }, () => {
  let lab: Lab;
  const backup = () => lab.file(lab.manager, 'backup.tar');

  test('keeps the containers running and reachable', async () => {
    lab = await Lab.up({ workers: 1, registry: false, checkout: checkoutOf(commit) });
    await deployWorkload(lab);
    await lab.swarmctl(lab.manager, 'swarm', 'backup', '-o', backup());
    const before = await runningContainers(lab);
    await upgradeTogether(lab);
    await assertWorkloadRuns(lab);
    assert.deepEqual(await runningContainers(lab), before);
  });

  test('accepts a new published port and a forced update', async () => {
    await assertAcceptsChanges(lab, 8081);
    await assertWorkloadRuns(lab);
  });

  test('survives a power cut of all nodes', async () => {
    await powerCycle(lab);
    await assertWorkloadRuns(lab);
    await assertAcceptsChanges(lab, 8082);
  });

  test('restores the old backup', async () => {
    await recoverManager(lab, backup());
    await assertWorkloadRuns(lab);
    const services = await lab.swarmctl(lab.manager, 'service', 'ls', '--format', '{{.Name}}');
    assert.deepEqual(services.split('\n').sort(), ['api', 'idle', 'job', 'web']);
    await assertAcceptsChanges(lab, 8083);
  });

  // Not the manager: the workload's volume has raised the required feature level.
  test(`leaves a worker's state that ${RELEASE_0_3_0.commit} can still read`, async () => {
    for (const host of lab.hosts.filter((each) => each !== lab.manager))
      await installOn(lab, host, checkoutOf(RELEASE_0_3_0.commit));
    await assertWorkloadRuns(lab);
    await assertAcceptsChanges(lab, 8084);
  });
});
