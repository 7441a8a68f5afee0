import assert from 'node:assert/strict';
import type { Finding } from '../../../common/api/health/findings.ts';
import { converges, type Lab, lines } from '../../e2e/lab.ts';
import { markerTarget } from '../../e2e/marker.ts';
import type { Level4Report } from './fixture.ts';
import { prints } from './level-2-checks.ts';
import {
  assertRouteAnswers,
  HTTP_PORT,
  inspect,
  request,
  servedCertificates,
} from './level-3-workload.ts';
import { KEPT_HOST } from './level-4-workload.ts';

/** Checks, by effect, of what `deployLevel4Features` stored. */

const READ = 'cat /data/file';
const TO_CANARY = ['-H', 'X-Swarm-Canary: always'];
const TO_STABLE = ['-H', 'X-Swarm-Canary: never'];

export async function assertCertificateKept(lab: Lab, report: Level4Report): Promise<void> {
  await assertRouteAnswers(lab, KEPT_HOST, 'heir');
  assert.deepEqual(await servedCertificates(lab, [KEPT_HOST]), report.certificates);
}

export async function assertLogsKept(lab: Lab): Promise<void> {
  const kept = await lab.swarmctl(lab.manager, 'service', 'logs', '--raw', 'logged');
  assert.equal(kept, 'the line of logged');
  const url = 'http://swarmd/nodes/worker-1/logs?stdout=1&annotate=1';
  const curl = ['curl', '-fsS', '--unix-socket', '/run/swarm/swarmd.sock', url];
  assert.match(await lab.exec(lab.manager, ...curl), /logs of expired .* have expired by age/);
}

/** A member's marker follows on the same path, so the first would have arrived before it. */
export async function assertVxlanFiltered(lab: Lab): Promise<void> {
  const { listener, send } = await markerTarget(lab, lab.manager, 'app', 'client');
  await converges(async () => assert.match(listener.output, /listening/));
  await send(undefined, 'outside', lab.address(lab.manager));
  await converges(async () => {
    await send('worker-1', 'member', lab.address(lab.manager));
    assert.match(listener.output, /member/);
  });
  assert.doesNotMatch(listener.output, /outside/);
}

/** While the manager is locked, the worker knows its routes only from its disk. */
export function assertStoredRoutesRedirect(lab: Lab): Promise<void> {
  const url = `http://${lab.address('worker-1')}:${HTTP_PORT}/`;
  const curl = ['curl', '-sS', '-o', '/dev/null', '-w', '%{redirect_url}'];
  return converges(async () => {
    const { stdout } = await lab.client(...curl, '-H', `Host: ${KEPT_HOST}`, url);
    assert.match(stdout, /^https:\/\/kept\.test/);
  });
}

/** Each update is where the release left it, and clients still get the old version. */
export async function assertUpdatesHeld(lab: Lab): Promise<void> {
  for (const name of ['paused', 'reverted']) await assertRouteAnswers(lab, `${name}.test`, 'old');
  await assertUpdateState(lab, 'paused', 'paused');
  await assertUpdateState(lab, 'reverted', 'rollback_completed');
  for (const [name, phase] of [
    ['measured', 'measuring'],
    ['gated', 'awaiting_promotion'],
  ] as const) {
    await assertRouteAnswers(lab, `${name}.test`, 'new', ...TO_CANARY);
    await assertRouteAnswers(lab, `${name}.test`, 'old', ...TO_STABLE);
    await converges(async () => assert.equal((await inspect(lab, name)).CanaryStatus.Phase, phase));
  }
  assert.equal(await request(lab, 'gated.test'), 'old');
}

export async function assertRollsBack(lab: Lab, service: string): Promise<void> {
  await lab.swarmctl(lab.manager, 'service', 'rollback', '--detach', service);
  await assertUpdateState(lab, service, 'rollback_completed');
  const { Env } = (await inspect(lab, service)).Spec.TaskTemplate.ContainerSpec;
  assert.deepEqual(Env.toSorted(), ['FILE=index.html', 'PAGE=old']);
  await assertRouteAnswers(lab, `${service}.test`, 'old', ...TO_CANARY);
}

export async function assertCanaryPromotes(lab: Lab, service: string): Promise<void> {
  await lab.swarmctl(lab.manager, 'service', 'promote', service);
  await assertUpdateState(lab, service, 'completed');
  await assertRouteAnswers(lab, `${service}.test`, 'new', ...TO_STABLE);
}

/** A volume with one writer would refuse the third replica. */
export async function assertWritersShare(lab: Lab): Promise<void> {
  await lab.swarmctl(lab.manager, 'service', 'scale', '--detach', 'uploads_web=3');
  await prints(lab, 'uploads_web', READ, ...Array<string>(3).fill('worker-1: upload'));
}

export async function assertCopiesKept(lab: Lab, report: Level4Report): Promise<void> {
  const run = (script: string) => lab.exec(lab.manager, 'bash', '-o', 'pipefail', '-ec', script);
  await converges(async () => {
    const { stdout } = await lab.trySwarmctl(lab.manager, 'why', '--format', 'json');
    const kinds = (JSON.parse(stdout).findings as Finding[]).map(({ kind }) => kind);
    assert.ok(kinds.includes('volume-emptied') && kinds.includes('volume-kept'), stdout);
  });
  const files = await run(`swarmctl volume export worker-1/${report.keptVolume} | tar -xO`);
  assert.match(files, /the last copy/);
  // The policy keeps one backup, so this one expires all others but the kept one.
  await run('swarmctl backup run emptied');
  const backups = lines(await run('swarmctl backup ls -q emptied'));
  assert.deepEqual(backups.slice(1), [report.keptBackup]);
}

function assertUpdateState(lab: Lab, service: string, state: string): Promise<void> {
  return converges(async () =>
    assert.equal((await inspect(lab, service)).UpdateStatus.State, state),
  );
}
