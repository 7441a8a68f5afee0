import { OBJECT_TYPES, type ObjectType } from '../../../common/api/health/findings.ts';
import { invalid, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import type { Node, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { resolveObject } from '../../model/resolve.ts';
import { isRunnable } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeRef, serviceRef, slotName } from './describe.ts';
import { type HostTarget, resolveHost } from './hosts/resolve-host.ts';
import { slotsOf } from './tasks/slot-problems.ts';

export type Target = StoredTarget | HostTarget | { readonly type: 'stack'; readonly name: string };

type StoredTarget =
  | { readonly type: 'service'; readonly service: Service }
  | { readonly type: 'node'; readonly node: Node }
  | { readonly type: 'task'; readonly task: Task };

/**
 * The service, node or task, or else the stack or host, that `ref` names. A name outranks another type's ID prefix.
 * Throws SWM_NOT_FOUND, and SWM_INVALID_ARGUMENT if `ref` is ambiguous.
 */
export function resolveTarget(tx: ReadTx, ref: string, only?: ObjectType): Target {
  const found: StoredTarget[] = [];
  let ambiguity: unknown;
  for (const type of only ? [only] : OBJECT_TYPES) {
    if (type === 'host' || type === 'stack') continue;
    try {
      found.push(resolveAs(tx, type, ref));
    } catch (error) {
      if (isSwarmError(error, 'SWM_INVALID_ARGUMENT')) ambiguity ??= error;
      else if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw error;
    }
  }
  const named = found.filter((target) => nameOf(tx, target) === ref);
  if (named.length === 0 && (!only || only === 'stack') && isStack(tx, ref))
    return { type: 'stack', name: ref };
  if (named.length === 0 && ambiguity) throw ambiguity;
  const [target, other] = named.length > 0 ? named : found;
  if (!target) {
    const host = (!only || only === 'host') && resolveHost(tx, ref, only === 'host');
    if (host) return host;
    throw new SwarmError('SWM_NOT_FOUND', `no such ${only ?? 'service, task or node'}: ${ref}`);
  }
  if (!other) return target;
  throw invalid(
    `${ref} is a ${target.type} and a ${other.type}`,
    `Choose one with --type ${target.type} or --type ${other.type}.`,
  );
}

function isStack(tx: ReadTx, name: string): boolean {
  return tx.find('stack', { name }).length + tx.find('service', { stack: name }).length > 0;
}

function resolveAs(tx: ReadTx, type: StoredTarget['type'], ref: string): StoredTarget {
  if (type === 'service') return { type, service: resolveObject(tx, type, ref) };
  if (type === 'node') return { type, node: resolveObject(tx, type, ref) };
  return { type, task: currentTaskOf(tx, ref) ?? resolveObject(tx, type, ref) };
}

/** The current task of a slot such as `web.2`. Service names have no dots. */
function currentTaskOf(tx: ReadTx, ref: string): Task | undefined {
  const [name = '', ...rest] = ref.split('.');
  const [service] = rest.length > 0 ? tx.find('service', { name }) : [];
  if (!service) return undefined;
  // `service ps` shows a global task as SERVICE.NODE_ID.
  const matches = (task: Task) => slotName(tx, task) === ref || task.nodeId === rest.join('.');
  const slot = slotsOf({ tx }, service).find(([task]) => task && matches(task));
  return slot?.findLast(isRunnable) ?? slot?.at(-1);
}

function nameOf(tx: ReadTx, target: StoredTarget): string {
  if (target.type === 'task') return slotName(tx, target.task);
  return (target.type === 'node' ? nodeRef(target.node) : serviceRef(target.service)).name;
}
