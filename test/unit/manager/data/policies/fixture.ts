import type { TestContext } from 'node:test';
import { silentLogger as logger } from '../../../../../common/log/logger.ts';
import { ProtectionKeeper } from '../../../../../manager/data/policies/keeper.ts';
import { policiesOf } from '../../../../../manager/model/volumes/copies/protection.ts';
import { snapshotPlan } from '../../../../../manager/model/volumes/copies/snapshot-group.ts';
import { BackupTarget } from '../../../../../proto/gen/swarm/backups.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { StackBench } from '../../stacks/bench.ts';
import { type MountInit, mount } from '../../stacks/models.ts';

/** Labels without their prefix `swarm.volume.`. */
type Settings = Readonly<Record<string, string>>;

function labelsOf(settings: Settings): Record<string, string> {
  return Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [`swarm.volume.${key}`, value]),
  );
}

export function volume(source: string, settings: Settings = {}, init?: MountInit): MountInit {
  return mount(source, {
    ...init,
    volumeOptions: { ...init?.volumeOptions, labels: labelsOf(settings) },
  });
}

/** A stack bench with the keeper, and the targets `near` and `far`. */
export async function protectionBench(t: TestContext) {
  const bench = await StackBench.start(t);
  const { store, clock, control } = bench.plane;
  const keeper = runnerOf(ProtectionKeeper, { store, clock, logger });
  t.after(() => keeper.stop());
  await bench.plane.during(keeper.start());
  await store.batch(['near', 'far'], (tx, name) =>
    tx.create(
      'backupTarget',
      BackupTarget.fromPartial({ id: name, spec: { annotations: { name } } }),
    ),
  );
  return Object.assign(bench, {
    store,
    /** `NAME SECONDS TARGET` of each record, once the keeper has caught up. */
    async policies(): Promise<string[]> {
      const end = clock.now() + 2_000;
      await bench.until(() => clock.now() >= end);
      return store
        .view((tx) => [...tx.all('protection')])
        .map((record) => {
          const { standby, backup } = policiesOf(record);
          return [record.id, standby && standby.everyMs / 1_000, backup?.target]
            .filter(Boolean)
            .join(' ');
        })
        .sort();
    },
    assign: (name: string, settings: Settings, ...remove: string[]) =>
      bench.plane.during(
        control.updateVolumePolicies({ volume: name, labels: labelsOf(settings), remove }),
      ),
    plan: (name: string) => store.view((tx) => snapshotPlan(tx, name, 'backup')),
  });
}
