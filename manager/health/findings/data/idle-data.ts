// A service without tasks has data too, and no task that could report its loss.

import type { Finding } from '../../../../common/api/health/findings.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { advise } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import { type Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { awakeMin } from '../../../model/services/autoscale.ts';
import { isLive, jobObstacle } from '../../../model/services/job-exclusion.ts';
import { isJob } from '../../../model/specs/modes.ts';
import { copyState, isOnLostNode } from '../../../model/volumes/copy-state.ts';
import { holdAgainst, mountsData } from '../../../model/volumes/holds.ts';
import { firstTask } from '../../../model/volumes/local-volumes.ts';
import { locateVolumes } from '../../../model/volumes/locate-volume.ts';
import {
  awaitingNode,
  dataObstacle,
  describeData,
  unusableCopy,
} from '../../../model/volumes/obstacles.ts';
import { restoresOfTask } from '../../../model/volumes/restores.ts';
import { slotCount } from '../../../store/encoding/footprint.ts';
import type { ReadTx } from '../../../store/types.ts';
import { filterContext } from '../../../workloads/scheduler/context.ts';
import { dataObstacleOf, volumeClaimFilter } from '../../../workloads/scheduler/filters/volumes.ts';
import type { Condition } from '../condition.ts';
import type { Context } from '../context.ts';
import { serviceRef, splitRemedy } from '../describe.ts';
import { obstacleAdvice } from '../last-resort.ts';

type Obstacle = Pick<Finding, 'kind' | 'severity' | 'summary' | 'advice' | 'remedies'>;

/** Stopped, asleep, scaled to 0, between two runs, or finished. */
export function isIdle(tx: ReadTx, service: Service): boolean {
  if (service.stackStamp?.preStartOf) return false;
  return Boolean(service.stopped) || !tx.find('task', { serviceId: service.id }).some(isLive);
}

/** What the scheduler would say about the data of the service's next tasks. An error needs a person. */
export function nextStartFinding(context: Context, service: Service): Condition | undefined {
  const { tx } = context;
  const first = { ...Task.fromPartial({}), ...firstTask(service) };
  if (!mountsData(tx, first)) return undefined;
  const { spec } = service;
  const wanted = Math.max(1, slotCount(spec) ?? 1, spec?.autoscale ? awakeMin(spec.autoscale) : 1);
  const subject = isJob(service) ? 'the next run' : 'the next start';
  const obstacles = Array.from(
    { length: Math.min(wanted, CLUSTER_LIMITS.plannedSlots.max) },
    (_, index) => {
      const task = { ...first, slot: first.slot + index };
      if (isInOperation(tx, task)) return [];
      return wait(context, task, subject) ?? emptyStart(context, task, subject) ?? [];
    },
  ).flat();
  const worst = obstacles.find(({ severity }) => severity === 'error') ?? obstacles[0];
  return (
    worst && {
      ...worst,
      object: serviceRef(service),
      details: [],
      isMuted: worst.severity !== 'error',
    }
  );
}

/** A move, a backup or a restore has findings of its own. */
function isInOperation(tx: ReadTx, task: Task): boolean {
  if (restoresOfTask(tx, task).some(({ run }) => !run.error)) return true;
  return locateVolumes(tx, task).some(({ location }) =>
    location.copies.some(({ nodeId }) => holdAgainst(tx, task, nodeId)),
  );
}

function wait(context: Context, task: Task, subject: string): Obstacle | undefined {
  const { tx } = context;
  const filters = filterContext((read) => read(tx));
  const reason = volumeClaimFilter.prepare(task, filters)?.explain?.(() => undefined);
  if (!reason) return undefined;
  const { problem, advice } = splitRemedy(reason);
  const summary = `${subject} would wait: ${problem}`;
  if (reason === jobObstacle(tx, task))
    return { kind: 'volume-held', severity: 'info', summary, advice };
  const affinity = filters.volumeAffinity(task);
  const { obstacle, pins } = affinity;
  const cause = dataObstacleOf(affinity);
  // After an election, every node is unknown until it registers.
  const isReconnecting =
    !obstacle && pins.every(({ node }) => node?.status?.state === NodeState.UNKNOWN);
  const severity = isReconnecting ? 'warning' : 'error';
  return {
    kind: 'volume-unavailable',
    severity,
    summary,
    ...(cause ? obstacleAdvice(cause, context.now) : { advice }),
  };
}

/** Under `prefer`, a task does not wait for its data. */
function emptyStart({ tx, now }: Context, task: Task, subject: string): Obstacle | undefined {
  for (const { volume, location } of locateVolumes(tx, task)) {
    const { claim, name } = volume;
    if (!claim || location.kind !== 'near') continue;
    const isLost = isOnLostNode(tx, claim);
    if (!isLost && copyState(claim) === 'current') continue;
    const [node, hostname] = [tx.get('node', claim.nodeId), nodeName(tx, claim.nodeId)];
    const release = command('release-volume', `${hostname}/${name}`);
    const down = `${describeData(name)} is on ${hostname}, which is down`;
    const lost = node
      ? awaitingNode(down, node, [release])
      : dataObstacle(down, advise`join that machine again, or ${release}`);
    const obstacle = isLost ? lost : unusableCopy(tx, claim, []);
    const summary = `${subject} would lack its data: ${splitRemedy(obstacle.text).problem}`;
    return {
      kind: 'volume-unavailable',
      severity: 'error',
      summary,
      ...obstacleAdvice(obstacle, now),
    };
  }
  return undefined;
}
