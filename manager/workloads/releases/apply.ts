// Applies events to a service, with what only the store knows.

import { isDeepStrictEqual } from 'node:util';
import { truncatedList } from '../../../common/base/text.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { type Failure, Rollout_Kind as RolloutKind } from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_FailureAction as FailureAction } from '../../../proto/gen/swarm/types.ts';
import { portsOf } from '../../admission/service/allow-lists.ts';
import { automaticRollbackSpec } from '../../admission/service/route-rollback.ts';
import { automaticRollbackRefusal } from '../../admission/service/stack-limits.ts';
import { removedReferences } from '../../model/references.ts';
import { advance, type Moment, type ReleaseEvent } from '../../model/releases/advance.ts';
import { isRollingBack, rolloutOf } from '../../model/releases/facts.ts';
import { migratedRecord } from '../../model/releases/migration.ts';
import { releasesOf, withReleases } from '../../model/releases/record.ts';
import { withRouteClaims } from '../../model/routes/claims.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { replacedHost } from '../../model/routes/task-targets.ts';
import { withCurrentScaleStatus } from '../../model/services/autoscale.ts';
import { completedTaskOf } from '../../model/services/completed.ts';
import { changesTasks, isDirty } from '../../model/services/dirty.ts';
import { configOf } from '../../model/services/update-config.ts';
import { isJob } from '../../model/specs/modes.ts';
import { serviceChanges } from '../../model/specs/spec-changes.ts';
import { imageOf } from '../../model/specs/specs.ts';
import { nextLogicalTime, updateTime } from '../../model/tasks/logical-time.ts';
import { byAge, isRunnable } from '../../model/tasks/tasks.ts';
import { mustStopFirst } from '../../model/volumes/local-volumes.ts';
import type { ReadTx } from '../../store/types.ts';
import { portConflict } from '../allocator/ports.ts';
import { rejectedRevisions } from './revisions.ts';

const LOST_PORTS_SHOWN = 5;

/** `fail` becomes a rejection, with a rollback if that is wanted and possible. */
export type ServiceEvent =
  | ReleaseEvent
  | { kind: 'fail'; failure: Omit<Failure, 'image'>; mustRollBack?: boolean };

export function advanced(
  tx: ReadTx,
  service: Service,
  now: number | Moment,
  ...events: ServiceEvent[]
): Service {
  const tasks = tx.find('task', { serviceId: service.id });
  const at =
    typeof now === 'number'
      ? { now: new Date(now), logicalTime: nextLogicalTime(service, tasks, now) }
      : now;
  const before = releasesOf(
    service,
    service.releases ?? migratedRecord(service, hasOldTasks(tx, service, tasks)),
  );
  const after = events.reduce(
    (releases, event) =>
      advance(releases, event.kind === 'fail' ? rejection(tx, service, event) : event, at),
    before,
  );
  const hasFailed = events.some(({ kind }) => kind === 'fail');
  const isJudged = hasFailed || after.accepted.acceptedAt !== before.accepted.acceptedAt;
  const rejectedIn = isJudged
    ? rejectedRevisions(tx, service, before, hasFailed)
    : before.rejectedIn;
  const changed = withReleases(service, { ...after, rejectedIn });
  if (!hasFailed || changed.spec === service.spec) return changed;
  const restored = { ...changed, endpoint: service.stableEndpoint ?? service.endpoint };
  return withRouteClaims(tx, withCurrentScaleStatus(restored, service), at.now);
}

/** Whether a decision about `base` still applies to `service`. */
export function isSameRollout(service: Service, base: Service): boolean {
  const keyOf = (one: Service) => [one.specVersion?.index, updateTime(one), rolloutOf(one)?.state];
  return isDeepStrictEqual(keyOf(service), keyOf(base));
}

function hasOldTasks(tx: ReadTx, service: Service, tasks: readonly Task[]): boolean {
  const last = service.stopped ? tasks.toSorted(byAge).slice(-1) : tasks.filter(isRunnable);
  return (
    !isJob(service) && last.some((task) => isDirty(service, task, tx.get('node', task.nodeId)))
  );
}

function rejection(
  tx: ReadTx,
  service: Service,
  event: ServiceEvent & { kind: 'fail' },
): ReleaseEvent {
  const { accepted, candidate, barrier, rollout } = releasesOf(service);
  const changes = service.spec && serviceChanges(accepted.spec, service.spec);
  const failure = { ...event.failure, changes, image: imageOf(service.spec?.task) };
  const held = (obstacle?: string) =>
    ({ kind: 'reject', failure: { ...failure, obstacle } }) as const;
  // With only another target, a pause would keep no old task for clients.
  const isTarget = candidate && !changesTasks(accepted.spec, service.spec);
  // Nor would it keep their host.
  const isMoved =
    !mustStopFirst(service) &&
    routesOf(service.spec).some((route) => replacedHost(route, accepted.spec, service.spec));
  const isWanted =
    event.mustRollBack ||
    isTarget ||
    isMoved ||
    configOf(service).failureAction === FailureAction.ROLLBACK;
  if (!isWanted || isRollingBack(service)) return held();
  if (rollout?.kind === RolloutKind.RESTART) return held('a restart has nothing to roll back');
  if (!candidate || !accepted.spec) return held('there is no previous spec');
  if (completedTaskOf(service, tx.find('task', { serviceId: service.id }), accepted.spec))
    return held('a rollback would run the completed task of the previous spec again');
  if (barrier)
    return held(
      'the previous spec is older than a rejected release that replaced its tasks, and may have migrated data',
    );
  const { spec, loss } = withFreePorts(
    tx,
    service,
    automaticRollbackSpec(tx, service, accepted.spec),
  );
  const removed = removedReferences(tx, spec);
  if (removed.length > 0) return held(`the previous spec uses the removed ${removed.join(', ')}`);
  const refusal = automaticRollbackRefusal(tx, service, spec);
  if (refusal) return held(`the previous spec is refused: ${refusal.message}`);
  // It has answered requests, so it was past the point at which servers migrate.
  const data =
    failure.isOfResponses &&
    !isTarget &&
    mustStopFirst(service) &&
    'the data of its volume was not restored, and the failed release may have migrated it';
  const losses = [loss, data].filter(Boolean).join('; ') || undefined;
  return { kind: 'reject', failure: { ...failure, loss: losses }, restored: spec };
}

/** Leaves out the ports that other services have published since the service gave them up. */
export function withFreePorts(
  tx: ReadTx,
  service: Service,
  spec: ServiceSpec,
): { spec: ServiceSpec; loss?: string } {
  const lost = portsOf(spec).filter((port) => portConflict(tx, service, port));
  if (!spec.endpoint || lost.length === 0) return { spec };
  const ports = portsOf(spec).filter((port) => !lost.includes(port));
  const names = truncatedList(
    lost.map(({ publishedPort }) => `${publishedPort}`),
    LOST_PORTS_SHOWN,
  );
  const loss = `port ${names} was not restored, since another service publishes it now`;
  return { spec: { ...spec, endpoint: { ...spec.endpoint, ports } }, loss };
}
