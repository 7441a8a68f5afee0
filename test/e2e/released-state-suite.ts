// @covers proto manager/cluster manager/consensus/log manager/consensus/snapshot manager/store
// @covers worker/engine/record
// @needs ipv4

import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { after, describe, test } from 'node:test';
import { changedFields } from '../compat/state/changed-fields.ts';
import { type Fixture, fetchResponses, type Responses } from '../compat/state/fixture.ts';
import {
  assertAuditKept,
  assertCronJobContinues,
  assertDataMounted,
  assertStackRollsBack,
  assertTokensApply,
  assertUnusedVolumesKept,
  USER_API_FLAGS,
} from '../compat/state/level-2-checks.ts';
import {
  assertBackupRestores,
  assertCanaryPolicyApplies,
  assertRoutesServe,
  assertStandbyPromotes,
  assertStoppedStackStarts,
  assertWakesAndSleeps,
} from '../compat/state/level-3-checks.ts';
import {
  assertCanaryPromotes,
  assertCertificateKept,
  assertCopiesKept,
  assertLogsKept,
  assertRollsBack,
  assertUpdatesHeld,
  assertVxlanFiltered,
  assertWritersShare,
} from '../compat/state/level-4-checks.ts';
import {
  assertAcceptsChanges,
  assertWorkloadRuns,
  recoverManager,
  unlock,
} from '../compat/state/workload.ts';
import { converges, IS_IPV6, Lab, noLab, script } from './lab.ts';

const skip = noLab ?? (IS_IPV6 && 'the fixtures have IPv4 addresses');

after(async () => skip || (await script('down')));

export async function boot(fixture: Fixture): Promise<Lab> {
  const lab = await bootLocked(fixture);
  await unlock(lab, fixture.report().unlockKey);
  return lab;
}

/** The swarm has no leader yet. */
export async function bootLocked(fixture: Fixture): Promise<Lab> {
  process.env['SWARMD_FLAGS'] = USER_API_FLAGS;
  const lab = await Lab.up({ workers: 1, swarm: false, registry: false, clocks: true });
  const { level3 } = fixture.report();
  const offset = fixture.clockOffset();
  if (level3) fixture.unpackRepository(lab);
  const start = async (host: string) => {
    await lab.verb('poweroff', host);
    const stateDir = lab.stateFile(host, '');
    rmSync(stateDir, { recursive: true });
    mkdirSync(stateDir);
    fixture.unpack(host, stateDir);
    await lab.verb('clock', host, offset);
    await lab.verb('restart', host);
  };
  await Promise.all(lab.hosts.map(start));
  return lab;
}

async function changesSince(lab: Lab, recorded: Responses): Promise<string[]> {
  const current = await fetchResponses(lab, Object.keys(recorded));
  // An update of the release's standby copy keeps that as a new volume.
  const owners = current['/owners'];
  const isKept = ({ Name }: { Name: string }) => Name.startsWith('mirrored.replaced-');
  return changedFields(
    recorded,
    Array.isArray(owners)
      ? { ...current, '/owners': owners.filter((one) => !isKept(one)) }
      : current,
  );
}

/** Boots this checkout on a fixture. Each test continues from the one before. */
export function describeFixture(fixture: Fixture): void {
  const { level2, level3, level4 } = fixture.report();
  describe(`the state of ${fixture.name}`, { skip }, () => {
    let lab: Lab;

    test('opens, and its services and containers run again', async () => {
      lab = await boot(fixture);
      await assertWorkloadRuns(lab);
    });

    if (level2) {
      test('gives each task its data', () => assertDataMounted(lab));
      test("applies a user's role and tokens", () => assertTokensApply(lab, level2));
      test('has the audit records of both nodes', () => assertAuditKept(lab, level2));
    }

    if (level3) {
      test('serves its routes with the same certificates', () => assertRoutesServe(lab, level3));
    }

    if (level4) {
      describe('at once, since they change nothing', { concurrency: true }, () => {
        test("serves a removed secret's certificate", () => assertCertificateKept(lab, level4));
        test('has the logs of removed tasks, and reports expired ones', () => assertLogsKept(lab));
        test('drops VXLAN from a non-member', () => assertVxlanFiltered(lab));
        test('holds its paused update and its canaries', () => assertUpdatesHeld(lab));
      });
    }

    test('has every object as the release reported it', () =>
      // A canary reports that it waits until its tasks are ready again.
      converges(async () =>
        assert.deepEqual(await changesSince(lab, fixture.report().responses), []),
      ));

    test('accepts a new published port and a forced update', () => assertAcceptsChanges(lab, 8081));

    const { backup } = fixture;
    if (backup) {
      test('is restored from its backup', async () => {
        await recoverManager(lab, backup);
        await assertWorkloadRuns(lab);
        if (level2) await Promise.all([assertDataMounted(lab), assertTokensApply(lab, level2)]);
        if (level3) await assertRoutesServe(lab, level3);
        if (level4) await Promise.all([assertCertificateKept(lab, level4), assertUpdatesHeld(lab)]);
        await converges(async () =>
          // The backup was taken before the manager was locked.
          assert.deepEqual(await changesSince(lab, fixture.report().responses), [
            '/swarm.Spec.EncryptionConfig.AutoLockManagers: true, now false',
          ]),
        );
      });
    }

    if (level2) {
      test('runs a cron job on the data of its last run', () => assertCronJobContinues(lab));
      test('rolls a stack back, with its data', () => assertStackRollsBack(lab));
      test("keeps a moved volume's old copy, and a removed service's data", () =>
        assertUnusedVolumesKept(lab, level3 !== undefined));
    }

    if (level3) {
      describe('at once, since each mostly waits', { concurrency: true }, () => {
        test('holds an update back by its canary policy', () => assertCanaryPolicyApplies(lab));
        test('wakes an autoscaled service, which sleeps again', () => assertWakesAndSleeps(lab));
        test('starts a stopped stack, with its sidecar and hook', () =>
          assertStoppedStackStarts(lab));
        test("restores a volume's backup, with its data", () => assertBackupRestores(lab));
        if (!level4) return;
        test('rolls a paused update back', () => assertRollsBack(lab, 'paused'));
        test('promotes a canary that awaits it', () => assertCanaryPromotes(lab, 'gated'));
        test('promotes a canary during a step', () => assertCanaryPromotes(lab, 'measured'));
        test("adds a writer to a volume's others", () => assertWritersShare(lab));
      });
      // Alone, since retention is deferred while another run uses the target.
      if (level4)
        test("keeps an emptied volume's last full copies", () => assertCopiesKept(lab, level4));
      test('promotes its standby copy, with its data', () =>
        assertStandbyPromotes(lab, level3, level4 !== undefined));
    }

    // Last, since it changes the container's state.
    test("keeps a stopped container's log and writable layer", async () => {
      assert.match(await lab.swarmctl(lab.manager, 'logs', 'stopped'), /^logged$/);
      const output = await lab.swarmctl(lab.manager, 'start', '-a', 'stopped');
      assert.equal(output, 'the layer\nlogged');
    });
  });
}
