// A spec without `Placement.Platforms` does not say where its image runs. A node's rejection does.

import type { Node, Task } from '../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability } from '../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskReason, type TaskStatus } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { satisfies } from '../nodes/satisfies.ts';
import { byAge } from '../tasks/tasks.ts';
import { siblingsOf } from './slots.ts';

export function hadWrongPlatform({ status }: Task): boolean {
  const reason = status?.reason;
  return reason === TaskReason.UNSUPPORTED_PLATFORM || reason === TaskReason.MISPLACED_PLATFORM;
}

export function architectureOf(node: Node | undefined): string | undefined {
  return node?.description?.platform?.architecture;
}

/** Blames the scheduler's choice instead of the spec while the slot has yet to try another architecture. */
export function withPlatformCulprit(tx: ReadTx, task: Task, status: TaskStatus): TaskStatus {
  if (status.reason !== TaskReason.UNSUPPORTED_PLATFORM) return status;
  const mode = tx.get('service', task.serviceId)?.spec?.mode?.$case;
  if (mode === 'global' || mode === 'globalJob') return status;
  const previous = siblingsOf(tx, task)
    .filter(
      (other) => other.specVersion?.index === task.specVersion?.index && byAge(other, task) < 0,
    )
    .sort(byAge)
    .at(-1);
  if (previous && hadWrongPlatform(previous)) return status;
  const tried = architectureOf(tx.get('node', task.nodeId));
  const hasAlternative = [...tx.all('node')].some(
    (node) =>
      architectureOf(node) !== tried &&
      node.status?.state === NodeState.READY &&
      node.spec?.availability === NodeSpec_Availability.ACTIVE &&
      satisfies(node, task.spec?.placement?.constraints ?? []),
  );
  return hasAlternative ? { ...status, reason: TaskReason.MISPLACED_PLATFORM } : status;
}
