import { isDeepStrictEqual } from 'node:util';
import { incremented } from '../../../common/formats/json/large-integer.ts';
import type { Node, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { Placement, type ServiceSpec, TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import { ResourceRequirements } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { isSameButForAllowLists } from '../networks/allow-lists.ts';
import { satisfies } from '../nodes/satisfies.ts';
import { mapTaskContainers } from '../specs/sidecars.ts';
import { taskTime, updateTime } from '../tasks/logical-time.ts';
import { withoutMountPolicies } from '../volumes/copies/declared-policies.ts';

/** True when the task is not what the service asks for now, so that an update must replace it. */
export function isDirty(service: Service, task: Task, node: Node | undefined): boolean {
  const wanted = service.spec?.task;
  const endpoint = task.endpoint?.spec;
  if (endpoint && !isSameButForAllowLists(service.spec?.endpoint, endpoint)) return true;
  // Only now: a version may have run, or been restored, without a port that it had lost.
  if (sameVersion(service, task)) return false;
  if (!wanted || !task.spec) return true;
  if (isComparablySame(wanted, task.spec)) return false;
  return !differsInMetConstraints(wanted, task.spec, node);
}

export function isOld(tx: ReadTx, service: Service, task: Task): boolean {
  return isDirty(service, task, tx.get('node', task.nodeId));
}

/** By its time too: an earlier update may have wanted the same. */
export function isOfThisUpdate(service: Service, task: Task): boolean {
  return taskTime(task) >= updateTime(service) && !isDirty(service, task, undefined);
}

/** Whether tasks of the two specs differ, wherever they run. */
export function changesTasks(from: ServiceSpec | undefined, to: ServiceSpec | undefined): boolean {
  if (!from?.task || !to?.task) return true;
  return (
    !isSameButForAllowLists(from.endpoint, to.endpoint) || !isComparablySame(from.task, to.task)
  );
}

/** Whether they differ in more than a forced restart. */
export function isNewRelease(from: ServiceSpec | undefined, to: ServiceSpec | undefined): boolean {
  const forceUpdate = from?.task?.forceUpdate ?? 0;
  return changesTasks(from, to?.task && { ...to, task: { ...to.task, forceUpdate } });
}

function sameVersion(service: Service, task: Task): boolean {
  const wanted = service.specVersion?.index;
  return wanted !== undefined && wanted === task.specVersion?.index;
}

/** Tighter or looser constraints are no reason to move a task from a node that meets them. */
function differsInMetConstraints(
  wanted: TaskSpec,
  current: TaskSpec,
  node: Node | undefined,
): boolean {
  const constraints = wanted.placement?.constraints ?? [];
  if (!node || isDeepStrictEqual(constraints, current.placement?.constraints ?? [])) return false;
  if (!isSameUnconstrained(wanted, current)) return false;
  return satisfies(node, constraints);
}

/** Ignores how an image is fetched, backup policies, and the empty messages that clients add to any update. */
function comparable(spec: TaskSpec): TaskSpec {
  if (spec.runtime?.$case !== 'container') return spec;
  const { limits = {}, reservations = {} } = spec.resources ?? {};
  return {
    ...mapTaskContainers(spec, ({ dnsConfig, mounts, pidsLimit }) => ({
      // Both are unlimited, and releases before 0.4.0 stored -1 as 0.
      pidsLimit: pidsLimit === -1 ? 0 : pidsLimit,
      dnsConfig: dnsConfig ?? { nameservers: [], search: [], options: [] },
      mounts: mounts.map(withoutMountPolicies),
      pullOptions: undefined,
    })),
    resources: ResourceRequirements.fromPartial({ ...spec.resources, limits, reservations }),
    placement: spec.placement ?? Placement.fromPartial({}),
  };
}

function unconstrained(spec: TaskSpec): TaskSpec {
  const { preferences = [], platforms = [], maxReplicas = 0 } = spec.placement ?? {};
  const placement = { constraints: [], preferences, platforms, maxReplicas };
  return { ...comparable(spec), placement };
}

const isComparablySame = comparerOf(comparable);
const isSameUnconstrained = comparerOf(unconstrained);

/** Compares what `part` leaves of two specs. All tasks of a version share one, which is encoded once. */
function comparerOf(part: (spec: TaskSpec) => TaskSpec): (a: TaskSpec, b: TaskSpec) => boolean {
  const encodings = new WeakMap<TaskSpec, Uint8Array>();
  const encode = (spec: TaskSpec) => {
    const bytes = encodings.get(spec) ?? TaskSpec.encode(part(spec)).finish();
    encodings.set(spec, bytes);
    return bytes;
  };
  return (a, b) => a === b || Buffer.compare(encode(a), encode(b)) === 0;
}

export function withForcedUpdate(spec: ServiceSpec): ServiceSpec {
  return {
    ...spec,
    task: spec.task && { ...spec.task, forceUpdate: incremented(spec.task.forceUpdate) },
  };
}
