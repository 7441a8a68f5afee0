import assert from 'node:assert/strict';
import { converges, type Lab } from '../../e2e/lab.ts';
import { inTasks } from '../../e2e/upgrade-steps.ts';
import type { Level2Report } from './fixture.ts';
import { auditRecords } from './level-2-workload.ts';
import { HTTPD, SERVICE } from './workload.ts';

/** Checks, by effect, of what `deployLevel2Features` stored. */

const USER_API_PORT = 2378;
export const USER_API_FLAGS = `--user-api-addr :${USER_API_PORT}`;
const READ = 'cat /data/file';

export async function assertDataMounted(lab: Lab): Promise<void> {
  await prints(lab, 'pinned', READ, 'manager: pinned');
  await prints(lab, 'moved', READ, 'worker-1: after the move');
  await prints(lab, 'cache', READ, 'manager: copy of manager', 'worker-1: copy of worker-1');
  await assertStackRuns(lab, 2);
}

export async function assertStackRollsBack(lab: Lab): Promise<void> {
  await lab.swarmctl(lab.manager, 'stack', 'rollback', 'shop');
  await assertStackRuns(lab, 1);
}

export async function assertCronJobContinues(lab: Lab): Promise<void> {
  await lab.swarmctl(lab.manager, 'job', 'run', 'nightly');
  await converges(async () => {
    assert.match(await lab.swarmctl(lab.manager, 'service', 'logs', 'nightly'), /runs: run run$/m);
  });
}

export async function assertUnusedVolumesKept(lab: Lab, hasStamps: boolean): Promise<void> {
  const run = (script: string) => lab.exec(lab.manager, 'sh', '-ec', script);
  await run(`${SERVICE} --name removed --mount src=orphan,dst=/data ${HTTPD}`);
  const oldCopy = await run('swarmctl volume inspect -f {{.Mountpoint}} moved');
  assert.equal(await run(`cat ${oldCopy}/file`), 'before the move');
  await converges(async () => {
    const rows = await run(
      'swarmctl volume ls --cluster --format "{{.Name}} {{.Node}} {{.State}}"',
    );
    // Without stamps it is not stale: 0.2.0 let containers write to the old copy, so it is not provably superseded.
    assert.deepEqual(rows.match(/^moved .*/gm), [
      `moved manager ${hasStamps ? 'stale' : 'unclaimed'}`,
      'moved worker-1 owned',
    ]);
  });
  await prints(lab, 'removed', READ, 'worker-1: orphan');
}

export async function assertTokensApply(lab: Lab, { tokens }: Level2Report): Promise<void> {
  const status = (token: string, path: string) => {
    const url = `https://${lab.address(lab.manager)}:${USER_API_PORT}${path}`;
    // Unverified: only the daemons' clocks are set back to the validity of the fixture's certificates.
    const curl = ['curl', '-sSk', '-o', '/dev/null', '-w', '%{http_code}'];
    return lab.exec('worker-1', ...curl, '-H', `Authorization: Bearer ${token}`, url);
  };
  await converges(async () => assert.equal(await status(tokens.valid, '/stacks/shop'), '200'));
  assert.equal(await status(tokens.valid, '/swarm/unlockkey'), '403');
  assert.equal(await status(tokens.revoked, '/stacks/shop'), '401');
}

export async function assertAuditKept(lab: Lab, { audit }: Level2Report): Promise<void> {
  assert.deepEqual((await auditRecords(lab)).slice(0, audit.length), audit);
}

/** The anonymous volume need only be mounted: 0.2.0 gave every task a new one. */
async function assertStackRuns(lab: Lab, revision: number): Promise<void> {
  const db = 'test -d /anonymous; echo $REVISION $(cat /data/file /shared/file /uploads/file)';
  await prints(lab, 'shop_db', db, `worker-1: ${revision} data shared uploads`);
  await prints(lab, 'shop_app', 'echo $(cat /shared/file /site/file)', 'worker-1: shared site');
}

export function prints(
  lab: Lab,
  service: string,
  script: string,
  ...expected: string[]
): Promise<void> {
  return converges(async () => assert.deepEqual(await inTasks(lab, service, script), expected));
}
