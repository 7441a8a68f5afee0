import type { TaskVersions } from '../../../../proto/gen/swarm/routes.ts';
import { claimOf, routesOf, type ServiceRoute } from '../../../model/routes/hosts.ts';
import {
  hasEarlierTargets,
  versionIndex,
  withVersions,
} from '../../../model/routes/task-targets.ts';
import { hasStableVersion, stableVersionOf } from '../../../model/services/canary.ts';
import { hasEnded, isRunnable } from '../../../model/tasks/tasks.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';

/** Only versions that have or will get tasks, so that an earlier target goes with its last task. */
export function taskVersionsOf(tx: ReadTx, served: ServiceRoute): TaskVersions {
  const { service } = served;
  const tasks = tx.find('task', { serviceId: service.id });
  const live = new Set([
    ...tasks.filter((task) => isRunnable(task) || !hasEnded(task)).map(versionIndex),
    ...(hasStableVersion(service) ? [versionIndex(stableVersionOf(service))] : []),
    versionIndex(service),
  ]);
  const versions = [...live].sort((a, b) => a - b);
  const earlier = withVersions(claimOf(served).earlier?.targets ?? [], (index) => live.has(index));
  const old = new Set(earlier.flatMap(({ specVersions }) => specVersions));
  return {
    current: versions.filter((index) => !old.has(index)),
    earlier,
    oldest: versions[0] ?? 0,
  };
}

/** The hosts whose versions change when an old task is copied by a restart, or ends with an earlier target. */
export function hostsOfChangedVersions(tx: ReadTx, change: StoreChange): string[] {
  if (change.kind !== 'task' || !change.object.endpoint?.spec?.routed) return [];
  const task = change.object;
  const service = tx.get('service', task.serviceId);
  if (!service || versionIndex(task) === versionIndex(service)) return [];
  const isGone = change.type === 'remove' || hasEnded(task);
  const matters = change.type === 'create' || (isGone && hasEarlierTargets(service));
  return matters ? routesOf(service.spec).map(({ host }) => host) : [];
}
