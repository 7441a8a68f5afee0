import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { after, describe, test } from 'node:test';
import { changedFields } from '../compat/state/changed-fields.ts';
import { FIXTURES, type Fixture, fetchResponses, type Responses } from '../compat/state/fixture.ts';
import {
  assertAcceptsChanges,
  assertWorkloadRuns,
  recoverManager,
  unlock,
} from '../compat/state/workload.ts';
import { converges, IS_IPV6, Lab, noLab, script } from './lab.ts';

const skip = noLab ?? (IS_IPV6 && 'the fixtures have IPv4 addresses');

after(async () => skip || (await script('down')));

async function boot(fixture: Fixture): Promise<Lab> {
  const lab = await Lab.up({ workers: 1, swarm: false, registry: false, clocks: true });
  const { writtenAt, unlockKey } = fixture.report();
  // Ten minutes on: later than all that the fixture has, and earlier than any renewal.
  const offset = Math.round((writtenAt - Date.now()) / 1000) + 600;
  const start = async (host: string) => {
    await lab.verb('poweroff', host);
    const stateDir = lab.stateFile(host, '');
    rmSync(stateDir, { recursive: true });
    mkdirSync(stateDir);
    fixture.unpack(host, stateDir);
    await lab.verb('clock', host, offset < 0 ? `${offset}` : `+${offset}`);
    await lab.verb('restart', host);
  };
  await Promise.all(lab.hosts.map(start));
  await unlock(lab, unlockKey);
  return lab;
}

async function changesSince(lab: Lab, recorded: Responses): Promise<string[]> {
  return changedFields(recorded, await fetchResponses(lab, Object.keys(recorded)));
}

for (const fixture of FIXTURES) {
  describe(`the state of ${fixture.name}`, { skip }, () => {
    let lab: Lab;

    test('opens, and its services and containers run again', async () => {
      lab = await boot(fixture);
      await assertWorkloadRuns(lab);
    });

    test('has every object as the release reported it', async () => {
      assert.deepEqual(await changesSince(lab, fixture.report().responses), []);
    });

    test('accepts a new published port and a forced update', () => assertAcceptsChanges(lab, 8081));

    const { backup } = fixture;
    if (backup) {
      test('is restored from its backup', async () => {
        await recoverManager(lab, backup);
        await assertWorkloadRuns(lab);
        await converges(async () =>
          // The backup was taken before the manager was locked.
          assert.deepEqual(await changesSince(lab, fixture.report().responses), [
            '/swarm.Spec.EncryptionConfig.AutoLockManagers: true, now false',
          ]),
        );
      });
    }

    // Last, since it changes the container's state.
    test("keeps a stopped container's log and writable layer", async () => {
      assert.match(await lab.swarmctl(lab.manager, 'logs', 'stopped'), /^logged$/);
      const output = await lab.swarmctl(lab.manager, 'start', '-a', 'stopped');
      assert.equal(output, 'the layer\nlogged');
    });
  });
}
