import { candidatesHint } from '../../common/base/candidates.ts';
import { invalid } from '../../common/base/errors.ts';
import type { Node, Service, Task } from '../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';
import { notFound } from '../store/errors.ts';
import type { AnyObject } from '../store/kinds.ts';
import type { Kind, ObjectTypes, ReadTx } from '../store/types.ts';
import { taskName } from './tasks/task-name.ts';

/**
 * Docker's look-up of whatever a user calls an object: full id, then full name, then unique id
 * prefix. A node's name is its host name, which several may share.
 * Throws SWM_NOT_FOUND ("service X not found") and SWM_INVALID_ARGUMENT ("service X is ambiguous
 * (N matches found)").
 */
export function resolveObject<K extends Kind>(tx: ReadTx, kind: K, ref: string): ObjectTypes[K] {
  const exact = tx.get(kind, ref);
  if (exact) return exact;
  if (ref === '') throw notFound(kind, ref);
  const named = byName(tx, kind, ref);
  if (named.length > 0) return single(kind, ref, named, 'name');
  return single(kind, ref, tx.find(kind, { idPrefix: ref }), 'ID prefix');
}

/** A machine that joined again shares its host name with its old node, which is down. */
export function resolveLiveNode(tx: ReadTx, ref: string): Node {
  const [live, other] = byName(tx, 'node', ref).filter(
    ({ status }) => status?.state !== NodeState.DOWN,
  );
  return tx.get('node', ref) ?? (live && !other ? live : resolveObject(tx, 'node', ref));
}

function byName<K extends Kind>(tx: ReadTx, kind: K, name: string): readonly ObjectTypes[K][] {
  if (kind === 'node') {
    const nodes = [...tx.all('node')].filter((node) => nodeNames(node).includes(name));
    return nodes as readonly AnyObject[] as readonly ObjectTypes[K][];
  }
  if (kind === 'task') {
    const task = tx.get('task', name.slice(name.lastIndexOf('.') + 1));
    return task && taskName(task) === name ? [task as ObjectTypes[K]] : [];
  }
  return tx.find(kind, { name });
}

function nodeNames(node: Node): (string | undefined)[] {
  return [node.description?.hostname, node.spec?.annotations?.name];
}

function single<T extends AnyObject>(kind: Kind, ref: string, found: readonly T[], by: string): T {
  const [first] = found;
  if (first === undefined) throw notFound(kind, ref);
  if (found.length === 1) return first;
  const matches = `${found.length} matches found${kind === 'network' ? ` based on ${by}` : ''}`;
  throw invalid(
    `${kind} ${ref} is ambiguous (${matches})`,
    candidatesHint(found.map((object) => describe(kind, object))),
  );
}

/** Nodes with one host name differ in their address and state. */
function describe(kind: Kind, object: AnyObject): string {
  if (kind === 'task') return taskName(object as Task);
  if (kind !== 'node') return `${object.id} (${(object as Service).spec?.annotations?.name})`;
  const { description, status } = object as Node;
  const state = NodeState[status?.state ?? NodeState.UNKNOWN].toLowerCase();
  return `${object.id} (${[description?.hostname, status?.addr, state].filter(Boolean).join(' ')})`;
}
