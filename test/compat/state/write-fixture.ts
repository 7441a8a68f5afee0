import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { converges, Lab, script } from '../../e2e/lab.ts';
import { installOn } from '../../e2e/upgrade-steps.ts';
import { checkoutOf } from '../checkout.ts';
import { releaseOf } from '../releases.ts';
import { Fixture, fetchResponses, type Report } from './fixture.ts';
import { deployLevel2Features, LEVEL_2_PATHS } from './level-2-workload.ts';
import { deployLevel3Features, LEVEL_3_PATHS } from './level-3-workload.ts';
import { deployLevel4Features, LEVEL_4_PATHS } from './level-4-workload.ts';
import { deployLaterFeatures, deployWorkload, unlock, WORKLOAD_PATHS } from './workload.ts';

/** The backup is taken before the manager is locked, so a fixture has both kinds of key file. */
async function writeState(lab: Lab, fixture: Fixture, commit: string): Promise<Report> {
  await deployWorkload(lab);
  const { featureLevel } = releaseOf(commit);
  const laterPaths = featureLevel >= 1 ? await deployLaterFeatures(lab) : [];
  const level2 = featureLevel >= 2 ? await deployLevel2Features(lab) : undefined;
  if (level2) laterPaths.push(...LEVEL_2_PATHS);
  const level3 = featureLevel >= 3 ? await deployLevel3Features(lab) : undefined;
  if (level3) laterPaths.push(...LEVEL_3_PATHS);
  const level4 = featureLevel >= 4 ? await deployLevel4Features(lab) : undefined;
  if (level4) laterPaths.push(...LEVEL_4_PATHS);
  if (fixture.backup) await lab.swarmctl(lab.manager, 'swarm', 'backup', '-o', fixture.backup);
  await lab.swarmctl(lab.manager, 'swarm', 'update', '--autolock=true');
  const unlockKey = await lab.swarmctl(lab.manager, 'swarm', 'unlock-key', '-q');
  const responses = await fetchResponses(lab, [...WORKLOAD_PATHS, ...laterPaths]);
  return { writtenAt: Date.now(), unlockKey, responses, level2, level3, level4 };
}

async function upgradeTo(lab: Lab, commit: string, unlockKey: string): Promise<void> {
  for (const host of lab.hosts) await installOn(lab, host, checkoutOf(commit));
  await unlock(lab, unlockKey);
  // Written once the node has had a session.
  for (const host of lab.hosts) {
    await converges(() => lab.exec(host, 'test', '-f', '/var/lib/swarm/swarm/members'));
  }
}

const commits = process.argv.slice(2);
const [first, ...later] = commits;
if (!first) throw new Error('usage: npm run check -- record-state COMMIT [LATER-COMMIT...]');
const fixture = new Fixture(commits);
rmSync(fixture.directory, { recursive: true, force: true });
mkdirSync(fixture.directory, { recursive: true });
try {
  const lab = await Lab.up({ workers: 1, registry: false, checkout: checkoutOf(first) });
  const report = await writeState(lab, fixture, first);
  for (const commit of later) await upgradeTo(lab, commit, report.unlockKey);
  for (const host of lab.hosts) await lab.verb('poweroff', host);
  for (const host of lab.hosts) fixture.pack(lab, host);
  if (report.level3) fixture.packRepository(lab);
  writeFileSync(fixture.reportFile, JSON.stringify(report, undefined, 2));
  execFileSync('npx', ['biome', 'format', '--write', fixture.reportFile]);
} finally {
  await script('down');
}
