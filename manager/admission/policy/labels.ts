// Applies the label table to what a deployer writes.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import {
  DOCKER_SWARM_PREFIX,
  isReservedLabel,
  LABEL_TABLE,
  type LabelledKind,
} from '../../../common/workloads/labels/table.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import { knownSpecs } from '../../model/releases/facts.ts';
import type { Context, Labels } from './scope.ts';

/** Compose's `labels` and `deploy.labels` are easily confused. That is harmless, so it is not refused. */
const OF_WORKLOAD: readonly LabelledKind[] = ['service', 'container'];

/** A spec may have thousands of labels, and the leader judges them in a transaction. */
const storedByContext = new WeakMap<Context, ReadonlySet<string>>();

/** Why the caller may not put `labels` on an object of `kind`. Those of `stored` may stay. */
export function* labelViolations(
  kind: LabelledKind,
  labels: Labels,
  context: Context,
  stored: Labels = {},
): Iterable<string> {
  for (const [key, value] of Object.entries(labels)) {
    if (stored[key] === value) continue;
    if (key === STACK_LABEL && value !== context.stack) yield `it has the label of stack ${value}`;
    if (!isReservedLabel(key)) continue;
    // These grant something, so a stored one must not be copied to another mount or container.
    if (LABEL_TABLE.get(key)?.writer === 'admin' || key.startsWith(DOCKER_SWARM_PREFIX)) {
      yield `it sets the label ${key}`;
      continue;
    }
    const reason = refusalOf(kind, key);
    if (reason && !storedInService(context).has(identity(kind, key, value))) {
      yield `it sets the label ${key}, ${reason}`;
    }
  }
}

function refusalOf(kind: LabelledKind, key: string): string | undefined {
  const rule = LABEL_TABLE.get(key);
  if (!rule) return 'which is unknown and has a reserved prefix';
  if (rule.writer === 'server') return 'which only the managers write';
  const kinds = OF_WORKLOAD.includes(kind) ? OF_WORKLOAD : [kind];
  if (rule.on.some((one) => kinds.includes(one))) return undefined;
  return `which belongs on a ${rule.on.join(' or ')}, not on a ${kind}`;
}

function storedInService(context: Context): ReadonlySet<string> {
  const stored = storedByContext.get(context) ?? new Set(storedLabels(context));
  storedByContext.set(context, stored);
  return stored;
}

/** The container and volume labels that the judged service and its pre-start steps already have. */
function* storedLabels({ tx, name, stack }: Context): Iterable<string> {
  const members = stack ? tx.find('service', { stack }) : [];
  const steps = members.filter(({ stackStamp }) => stackStamp?.preStartOf === name);
  const containers = [...tx.find('service', { name }), ...steps]
    .flatMap(knownSpecs)
    .flatMap((spec) => containersIn(spec?.task));
  for (const { labels, mounts } of containers) {
    for (const [key, value] of Object.entries(labels)) yield identity('container', key, value);
    const ofVolumes = mounts.flatMap((mount) => Object.entries(mount.volumeOptions?.labels ?? {}));
    for (const [key, value] of ofVolumes) yield identity('volume', key, value);
  }
}

function identity(kind: LabelledKind, key: string, value: string): string {
  return JSON.stringify([kind, key, value]);
}
