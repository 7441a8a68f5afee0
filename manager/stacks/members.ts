import type { StackMember } from '../../common/api/stacks/commands.ts';
import type { StackDependency } from '../../common/api/stacks/stack.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import { isSwarmError } from '../../common/base/errors.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { Rollout_Kind as RolloutKind } from '../../proto/gen/swarm/releases.ts';
import { StackDependency_Condition as Condition } from '../../proto/gen/swarm/stacks.ts';
import { preStartOf } from '../admission/stack/pre-start.ts';
import { healthOf } from '../model/health/convergence.ts';
import { isRejected, rolloutOf } from '../model/releases/facts.ts';
import { isSleeping } from '../model/services/autoscale.ts';
import { activeCanary, stableVersionOf } from '../model/services/canary.ts';
import { servingOf } from '../model/serving.ts';
import { isJob } from '../model/specs/modes.ts';
import { nameOf } from '../model/specs/specs.ts';
import { declaredServices } from '../model/specs/stack-content.ts';
import type { ReadTx } from '../store/types.ts';
import { requireRestartable } from './lifecycle.ts';
import { serviceKey } from './revisions.ts';
import { statusOf } from './status.ts';

export function* stackMembers(tx: ReadTx, stack: string, now: number): Steps<StackMember[]> {
  const declared = yield* declaredServices(tx, stack);
  const members: StackMember[] = [];
  for (const service of tx.find('service', { stack }).filter((one) => !preStartOf(one))) {
    const name = nameOf(service.spec);
    const { key = serviceKey(stack, name), dependsOn = [] } = declared.get(name) ?? {};
    // Exits from before a stop are no crash loop of the new tasks.
    const sinceIndex = tx
      .find('task', { serviceId: service.id })
      .reduce(
        (last, { wasStopped, meta }) => Math.max(last, (wasStopped && meta?.version?.index) || 0),
        0,
      );
    // `stack start` and `stack run` must not wait for a promotion.
    const stable = activeCanary(service) ? stableVersionOf(service) : service;
    // Nor do they fail for a release that was rejected earlier.
    const ignoresUpdate = isRejected(service) && rolloutOf(service)?.kind !== RolloutKind.RESTART;
    const progress = healthOf(tx, stable, { now, sinceIndex, ignoresUpdate });
    members.push({
      ...statusOf(tx, name, { key, progress }),
      ID: service.id,
      DependsOn: dependsOn.map(({ key, condition, isOptional, restarts }) => ({
        Key: key,
        Condition: Condition[condition].toLowerCase() as StackDependency['Condition'],
        Optional: isOptional,
        Restart: restarts,
      })),
      Started: progress.hasStarted ?? false,
      Completed: !service.stopped && (progress.hasCompleted ?? false),
      Serving: servingOf(tx, service).serves !== false || progress.desired === 0,
      Job: isJob(service),
      Unplaced: progress.isUnplaced ?? false,
      ...(isSleeping(service) && { Sleeping: true }),
      OnDemand: service.stopped?.isOnDemand ?? false,
      ...restartRefusal(service),
    });
    yield;
  }
  return members.sort((a, b) => (a.Key < b.Key ? -1 : 1));
}

function restartRefusal(service: Service): Pick<StackMember, 'RestartRefusal'> {
  try {
    requireRestartable(service);
    return {};
  } catch (error) {
    if (!isSwarmError(error)) throw error;
    return { RestartRefusal: [error.message, error.hint].filter(Boolean).join('. ') };
  }
}
