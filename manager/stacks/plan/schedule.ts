// The scheduling of a dry run: which tasks a plan starts, and what the request lets the scheduler assume.
import type { Steps } from '../../../common/async/time-slices.ts';
import { invalid } from '../../../common/base/errors.ts';
import type { StackSchedule, StackScheduleResult } from '../../../proto/gen/swarm/control.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { NodeSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  StackEntry_Action as Action,
  StackDependency_Condition as Condition,
  type StackContent,
} from '../../../proto/gen/swarm/stacks.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { findByName } from '../../admission/stack/specs.ts';
import { requireObject } from '../../admission/write.ts';
import { acceptsTasks } from '../../model/nodes/nodes.ts';
import { isGlobal, isJob, replicasOf } from '../../model/specs/modes.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import { isRunnable, stateOf } from '../../model/tasks/tasks.ts';
import { firstTask } from '../../model/volumes/local-volumes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { attachmentTo, wantedNetworks } from '../../workloads/allocator/task.ts';
import { newTask } from '../../workloads/orchestrator/plan.ts';
import { DryRun, type PlannedTask, type Workload } from '../../workloads/scheduler/dry-run.ts';
import { WaitGraph } from './order.ts';

export function* addNodeLabels(draft: WriteTx, { nodeLabels }: StackSchedule): Steps {
  for (const { nodeId, labels } of nodeLabels) {
    const node = requireObject(draft, 'node', nodeId);
    const stored = node.spec?.annotations;
    const annotations = { ...stored, labels: { ...stored?.labels, ...labels } };
    yield draft.update('node', {
      ...node,
      spec: NodeSpec.fromPartial({ ...node.spec, annotations }),
    });
  }
}

/** `draft` has the plan's writes. Throws if `homes` names an unknown service or node. */
export function* schedulePlan(
  draft: WriteTx,
  { entries }: StackContent,
  { homes }: StackSchedule,
  now: number,
): Steps<StackScheduleResult> {
  const planned = entries.map(serviceOf);
  const names = new Map(planned.map(({ key, spec }) => [key, nameOf(spec)]));
  const homesOf = yield* checkedHomes(draft, homes, new Set(names.values()));
  const graph = new WaitGraph();
  const oneShots = new Set<string>();
  for (const { spec, dependsOn } of planned) {
    for (const { key, condition } of dependsOn) {
      const awaited = names.get(key) ?? '';
      graph.add(nameOf(spec), awaited);
      if (condition === Condition.COMPLETED) oneShots.add(awaited);
    }
  }
  const replacedIds = new Set(entries.flatMap((entry) => entry.replacedIds));
  const workloads: Workload[] = [];
  for (const entry of entries) {
    yield;
    const name = nameOf(entry.service?.spec);
    const service = findByName(draft, 'service', name);
    if (!service || service.stopped || entry.action === Action.KEEP) continue;
    if (entry.action === Action.NONE && !hasPendingTask(draft, service)) continue;
    const nodeIds = homesOf.get(name) ?? [];
    replacedIds.add(service.id);
    workloads.push({
      name,
      tasks: tasksOf(draft, service, nodeIds, now),
      isBound: isGlobal(service) || nodeIds.length > 0,
      completes: isJob(service) || oneShots.has(name),
      dependents: graph.waitersOf(name),
    });
  }
  const reasons = yield* new DryRun(draft, now).run(workloads, replacedIds);
  return { unschedulable: Array.from(reasons, ([service, reason]) => ({ service, reason })) };
}

function* checkedHomes(
  tx: ReadTx,
  homes: StackSchedule['homes'],
  services: ReadonlySet<string>,
): Steps<Map<string, string[]>> {
  const checked = new Map<string, string[]>();
  for (const { service, nodeIds } of homes) {
    if (!services.has(service))
      throw invalid(`Schedule.Homes: the stack has no service ${service}`);
    checked.set(
      service,
      Array.from(new Set(nodeIds), (id) => requireObject(tx, 'node', id).id),
    );
    yield;
  }
  return checked;
}

function hasPendingTask(tx: ReadTx, { id }: Service): boolean {
  return tx
    .find('task', { serviceId: id })
    .some((task) => isRunnable(task) && stateOf(task) <= TaskState.PENDING);
}

function* tasksOf(
  tx: ReadTx,
  service: Service,
  homes: readonly string[],
  now: number,
): Iterable<PlannedTask> {
  const template = templateOf(tx, service, now);
  if (isGlobal(service)) {
    const nodes = [...tx.all('node')].filter((node) => acceptsTasks(service, node));
    for (const { id } of nodes)
      yield { task: { ...template, id: `${service.id}.${id}`, nodeId: id }, nodeIds: [id] };
    // Without an eligible node, one task makes the scheduler explain why.
    if (nodes.length === 0) yield { task: template };
    return;
  }
  // A job's tasks can run one after another.
  const count = isJob(service) ? 1 : (replicasOf(service.spec) ?? 0);
  for (let index = 0; index < count; index += 1) {
    const task = {
      ...template,
      id: `${service.id}.${index}`,
      slot: firstTask(service).slot + index,
    };
    // Each node may have the data of another slot, so each must take a task.
    const own = count >= homes.length && homes[index];
    yield homes.length > 0 ? { task, nodeIds: own ? [own] : homes } : { task };
  }
}

/** A task as the orchestrator and the allocator would pass it to the scheduler, without addresses. */
function templateOf(tx: ReadTx, service: Service, now: number): Task {
  const [cluster] = tx.all('cluster');
  const task = newTask(service, cluster, {
    id: service.id,
    slot: 0,
    nodeId: '',
    desiredState: TaskState.RUNNING,
    now: new Date(now),
    logicalTime: 0,
    endpoint: service.endpoint ?? { ports: [], virtualIps: [] },
    listenWait: undefined,
  });
  const networks = Array.from(wantedNetworks(tx, task, service), ([network, config]) =>
    attachmentTo(network, [], config),
  );
  return { ...task, networks };
}
