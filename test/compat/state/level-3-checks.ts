import assert from 'node:assert/strict';
import { converges, type Lab } from '../../e2e/lab.ts';
import type { Level3Report } from './fixture.ts';
import { prints } from './level-2-checks.ts';
import {
  assertRouteAnswers,
  inspect,
  releaseByCanary,
  servedCertificates,
} from './level-3-workload.ts';

/** Checks, by effect, of what `deployLevel3Features` stored. */

const READ = 'cat /data/file';

export async function assertRoutesServe(lab: Lab, { certificates }: Level3Report): Promise<void> {
  for (const host of Object.keys(certificates)) await assertRouteAnswers(lab, host, 'second');
  assert.deepEqual(await servedCertificates(lab), certificates);
}

export function assertCanaryPolicyApplies(lab: Lab): Promise<void> {
  return releaseByCanary(lab, 'second', 'third');
}

export async function assertWakesAndSleeps(lab: Lab): Promise<void> {
  const sleeps = async () => assert.equal((await inspect(lab, 'sleeper')).Sleeping, true);
  await sleeps();
  await assertRouteAnswers(lab, 'sleeper.test', 'awake');
  await converges(sleeps);
}

export async function assertStoppedStackStarts(lab: Lab): Promise<void> {
  await prints(lab, 'paired_main', 'echo running');
  await lab.swarmctl(lab.manager, 'stack', 'start', '-p', 'paired');
  const page = 'swarmctl stack exec -T -p paired main wget -qO- http://127.0.0.1/';
  assert.equal(await lab.exec(lab.manager, ...page.split(' ')), 'the hook');
}

export async function assertBackupRestores(lab: Lab): Promise<void> {
  await prints(lab, 'saver', READ, 'manager: after the backup');
  await lab.swarmctl(lab.manager, 'backup', 'restore', '--yes', 'saved');
  await prints(lab, 'saver', READ, 'manager: in the backup');
}

/** Leaves the worker off. */
export async function assertStandbyPromotes(
  lab: Lab,
  report: Level3Report,
  hasLineage: boolean,
): Promise<void> {
  await prints(lab, 'mirrored', READ, 'worker-1: after the copy');
  await lab.verb('poweroff', 'worker-1');
  const promote = ['volume', 'promote', '--yes', 'mirrored'];
  // Refused until the worker is marked down.
  const output = await converges(() => lab.swarmctl(lab.manager, ...promote));
  if (output.includes(report.standbyTakenAt))
    return assert.equal(await readOnManager(lab, 'mirrored'), 'in the copy');
  // A recovery of the manager can cause an update. It overwrites the release's copy only if a lineage proves that safe.
  assert.equal(await readOnManager(lab, 'mirrored'), 'after the copy');
  const kept = 'cat /var/lib/swarm/volumes/mirrored.replaced-*/_data/file';
  const { stdout } = await lab.tryExec(lab.manager, 'sh', '-c', kept);
  assert.equal(stdout, hasLineage ? '' : 'in the copy');
}

/** The data as the service's task on the manager sees it. */
export function readOnManager(lab: Lab, service: string): Promise<string> {
  const task = `swarmctl ps -q --filter label=com.docker.swarm.service.name=${service}`;
  return converges(() => lab.exec(lab.manager, 'sh', '-ec', `swarmctl exec "$(${task})" ${READ}`));
}
