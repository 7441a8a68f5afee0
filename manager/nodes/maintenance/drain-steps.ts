import type { DrainStatus, DrainStep } from '../../../common/api/cluster/maintenance.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { wording } from '../../../common/remedies/advise.ts';
import type { Node, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDraining } from '../../model/nodes/nodes.ts';
import { isUpdatePaused, isUpdating } from '../../model/releases/facts.ts';
import { stableVersionOf, versionOf } from '../../model/services/canary.ts';
import { isDirty } from '../../model/services/dirty.ts';
import {
  asReplacement,
  canStartFirst,
  hasLocalData,
  staysForVolumes,
} from '../../model/services/mobility.ts';
import { moveIn } from '../../model/services/slots.ts';
import { budgetLeft } from '../../model/services/update-config.ts';
import { isJob } from '../../model/specs/modes.ts';
import { operation } from '../../model/specs/remedy-subject.ts';
import {
  byAge,
  endedByItself,
  isRunnable,
  isRunning,
  isUnplaced,
} from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { filterContext } from '../../workloads/scheduler/context.ts';
import { nodeInfoOf } from '../../workloads/scheduler/explain.ts';
import type { NodeInfo } from '../../workloads/scheduler/node-info.ts';
import { schedule } from '../../workloads/scheduler/schedule.ts';
import { remainingOn } from './remaining.ts';
import { type PreviewedMove, volumeStep } from './volume-steps.ts';

/** Asks what a drain would do if it began now. */
export interface DrainPreview {
  readonly moveVolumes: boolean;
  /** The other nodes. The previewed placements are added to them. */
  readonly nodes: readonly NodeInfo[];
  readonly onMove?: (move: PreviewedMove) => void;
}

type Progress = Pick<DrainStep, 'State' | 'Message' | 'Hint'>;

/** Where the drain of a node stands, and what blocks it. */
export function drainStatus(tx: ReadTx, node: Node): DrainStatus {
  const isDrained = node.spec?.availability === Availability.DRAIN;
  if (!isDraining(node) && !isDrained) return { State: 'none', Steps: [] };
  const steps = drainSteps(tx, node);
  if (isDraining(node)) return { State: 'draining', Steps: steps };
  const stopping = steps.filter(({ Action }) => Action !== 'stay');
  return { State: stopping.length > 0 ? 'draining' : 'drained', Steps: stopping };
}

export function drainSteps(tx: ReadTx, node: Node, preview?: DrainPreview): DrainStep[] {
  const moveVolumes = preview?.moveVolumes || (node.drain?.moveVolumes ?? false);
  const { tasks, globalTasks, volumes } = remainingOn(tx, node, moveVolumes);
  let loaded = preview?.nodes;
  const nodes = () => {
    loaded ??= Array.from(tx.all('node'), (other) => nodeInfoOf(tx, other));
    return loaded;
  };
  const options = { moveVolumes, isPreview: preview !== undefined, nodes, onMove: preview?.onMove };
  const steps = volumes.map((volume) => volumeStep(tx, node, volume, options));
  const moving = tasks.filter((task) => !staysForVolumes(tx, task, moveVolumes));
  moving.sort((a, b) => nameOf(a).localeCompare(nameOf(b), 'en', { numeric: true }));
  for (const [serviceId, ofService] of groupBy(moving, (task) => task.serviceId)) {
    const service = tx.get('service', serviceId);
    const obstacle = service && budgetObstacle(tx, service);
    for (const task of ofService) steps.push(taskStep(tx, task, obstacle, preview));
  }
  for (const task of globalTasks) {
    const last = waiting('a global task stops last');
    steps.push({ Name: nameOf(task), Action: 'stop', ...(isRunnable(task) ? last : STOPPING) });
  }
  return steps;
}

const STOPPING: Progress = { State: 'moving', Message: 'stopping' };

function taskStep(
  tx: ReadTx,
  task: Task,
  obstacle: Progress | undefined,
  preview: DrainPreview | undefined,
): DrainStep {
  const Name = nameOf(task);
  const service = tx.get('service', task.serviceId);
  if (!service || !isRunnable(task)) return { Name, Action: 'stop', ...STOPPING };
  if (isJob(service)) return { Name, Action: 'finish', ...waiting('a job runs to completion') };
  const progress =
    ownProgress(tx, versionOf(service, task), task) ??
    obstacle ??
    (preview ? previewMove(tx, service, task, preview) : waiting('waiting for its turn'));
  return { Name, Action: canStartFirst(service, task) ? 'start-first' : 'stop-first', ...progress };
}

function ownProgress(tx: ReadTx, service: Service, task: Task): Progress | undefined {
  const slot = tx
    .find('task', { slot: { serviceId: service.id, slot: task.slot } })
    .filter(({ canary }) => canary?.id === task.canary?.id);
  const next = moveIn(slot.filter(isRunnable))?.next;
  if (next && isUnplaced(next)) return noPlace(next.status?.err ?? '');
  if (next) {
    const where = next.nodeId ? ` on ${nodeName(tx, next.nodeId)}` : '';
    return { State: 'moving', Message: `its replacement is starting${where}` };
  }
  const name = service.spec?.annotations?.name;
  if (isUpdatePaused(service) && isDirty(service, task, tx.get('node', task.nodeId))) {
    const hint = `Fix the service with another update, or ${wording(operation('roll-back', service))}.`;
    return blocked("the service's update is paused", hint);
  }
  const last = slot.sort(byAge).at(-1);
  if (last?.replaces !== task.id || !endedByItself(last)) return undefined;
  return blocked(`its replacement failed: ${errorOf(last)}`, `See "swarmctl service ps ${name}".`);
}

/** What keeps the service's disruption budget from coming free. */
function budgetObstacle(tx: ReadTx, service: Service): Progress | undefined {
  if (isUpdating(stableVersionOf(service))) return waiting("waiting for the service's update");
  const hint = `See "swarmctl service ps ${service.spec?.annotations?.name}".`;
  const obstacles: Progress[] = [];
  for (const slot of groupBy(tx.find('task', { serviceId: service.id }), (t) => t.slot).values()) {
    const tasks = [...slot].sort(byAge);
    const [before, task] = [tasks.at(-2), tasks.at(-1)];
    if (!task || !before || !isRunnable(task) || isRunning(task)) continue;
    if (isUnplaced(task)) {
      if (moveIn(tasks.filter(isRunnable))) obstacles.push(noPlace(task.status?.err ?? ''));
    } else if (endedByItself(before)) {
      obstacles.push(blocked(`${nameOf(task)} is failing: ${errorOf(before)}`, hint));
    }
  }
  return budgetLeft(service, obstacles.length) === 0 ? obstacles[0] : undefined;
}

function previewMove(tx: ReadTx, service: Service, task: Task, { nodes }: DrainPreview): Progress {
  const context = filterContext((read) => read(tx));
  const { assigned, explanation } = schedule(nodes, [asReplacement(service, task)], context, 0);
  const [assignment] = assigned;
  if (!assignment) return noPlace(explanation?.summary ?? '');
  const data = hasLocalData(service, task) ? ', without its local data' : '';
  return waiting(`to ${nodeName(tx, assignment.info.node.id)}${data}`);
}

function nameOf({ serviceAnnotations, slot }: Task): string {
  return `${serviceAnnotations?.name}${slot ? `.${slot}` : ''}`;
}

function errorOf({ status }: Task): string {
  return status?.err || 'it exited';
}

function noPlace(reason: string): Progress {
  const hint = "Add or activate a node that suits it, or change the service's placement.";
  return blocked(`no other node can take it: ${reason}`, hint);
}

function waiting(Message: string): Progress {
  return { State: 'waiting', Message };
}

function blocked(Message: string, Hint: string): Progress {
  return { State: 'blocked', Message, Hint };
}
