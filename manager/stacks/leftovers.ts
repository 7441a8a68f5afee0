// The objects that a stack no longer needs. Volumes are never among them.

import type { Steps } from '../../common/async/time-slices.ts';
import { VERSION_OF_LABEL } from '../../common/workloads/file-versions.ts';
import type { Stack, StackContent } from '../../proto/gen/swarm/stacks.ts';
import { preStartName, preStartOf } from '../admission/stack/pre-start.ts';
import { versionIn } from '../model/file-versions.ts';
import { describeOwner, owningStack, usersOf } from '../model/owners.ts';
import { nameOf } from '../model/specs/specs.ts';
import { contentOf, partIds, serviceOf } from '../model/specs/stack-content.ts';
import { describeTask } from '../model/tasks/task-name.ts';
import { hasEnded, isRunnable } from '../model/tasks/tasks.ts';
import { stackOf } from '../store/index-keys.ts';
import type { Kind, ReadTx } from '../store/types.ts';
import { FILE_KINDS, fileKey } from './files.ts';
import { ownMembers } from './ownership.ts';
import { isLingering } from './progress.ts';
import { filesOf } from './revisions.ts';

export interface ObjectRef {
  readonly kind: Kind;
  readonly id: string;
}

export const SHARED_KINDS = ['network', ...FILE_KINDS] as const;

/** The services that a revision removes, and the jobs of pre-start steps that it does not have. */
export function prunedServices(
  tx: ReadTx,
  stack: string,
  content: StackContent,
  isRollback: boolean,
): ObjectRef[] {
  const removed = removedNames(content, 'service');
  const steps = new Map(
    content.entries.map(serviceOf).map(({ spec, preStart }) => [nameOf(spec), preStart]),
  );
  return tx
    .find('service', { stack })
    .filter((service) => {
      const name = nameOf(service.spec);
      const owner = preStartOf(service);
      if (!owner) return removed.has(name);
      // The logs of a failed migration explain the rollback.
      if (isRollback || service.oneOff) return removed.has(owner);
      return !steps.get(owner)?.some((_, step) => preStartName(owner, step) === name);
    })
    .map(({ id }) => ({ kind: 'service', id }));
}

export function prunedNetworks(tx: ReadTx, stack: string, content: StackContent): ObjectRef[] {
  const removed = removedNames(content, 'network');
  return ownMembers(tx, stack, 'network')
    .filter(({ spec }) => removed.has(nameOf(spec)))
    .map(({ id }) => ({ kind: 'network', id }));
}

/** Parts of no revision, and versions of secrets and configs that no revision needs. */
export function* garbageOf(tx: ReadTx, name: string, stack: Stack | undefined): Steps<ObjectRef[]> {
  const revisions = stack?.revisions ?? [];
  const parts = new Set(revisions.flatMap(partIds));
  const garbage: ObjectRef[] = tx
    .find('stackPart', { stack: name })
    .filter(({ id }) => !parts.has(id))
    .map(({ id }) => ({ kind: 'stackPart', id }));
  if (!stack) return garbage;
  const superseded = new Map<string, ObjectRef>();
  for (const kind of FILE_KINDS) {
    const files = ownMembers(tx, name, kind);
    // What another client created goes only once a later version has replaced it.
    const versioned = new Set(files.map(({ spec }) => spec?.annotations?.labels[VERSION_OF_LABEL]));
    for (const file of files.filter((one) => versioned.has(versionIn(one).base)))
      superseded.set(fileKey(kind, nameOf(file.spec)), { kind, id: file.id });
  }
  // Another stack's rollback may need one too. The stack's own revisions usually need them all.
  const others = [...tx.all('stack')].filter(({ id }) => id !== stack.id);
  for (const revision of [stack, ...others].flatMap((one) => one.revisions)) {
    if (superseded.size === 0) break;
    const { files, entries } = contentOf(tx, revision);
    for (const { kind, name: file } of files) superseded.delete(fileKey(kind, file));
    for (const key of entries.map(serviceOf).flatMap(filesOf)) superseded.delete(key);
    yield;
  }
  return [...garbage, ...superseded.values()];
}

/** A service, or a task that is meant to run, refers to the network, secret or config. */
export function isInUse(tx: ReadTx, { kind, id }: ObjectRef): boolean {
  if (kind !== 'network' && kind !== 'secret' && kind !== 'config') return false;
  const by = usersOf(kind, id);
  return (
    tx.find('service', by).length > 0 ||
    tx.find('task', by).some((task) => isRunnable(task) && !hasEnded(task))
  );
}

/** A task that was told to stop is still attached to the network. */
export function isBeingVacated(tx: ReadTx, { id }: ObjectRef): boolean {
  return tx.find('task', { networkId: id }).some((task) => isLingering(tx, task));
}

/** One line for each network, secret and config that the removal of the stack has to leave. */
export function sharedObjectWarnings(tx: ReadTx, stack: string): string[] {
  return SHARED_KINDS.flatMap((kind) =>
    tx.find(kind, { stack }).flatMap((object) => {
      const { id, spec } = object;
      const owner = owningStack(kind, object);
      if (owner !== stack)
        return [`${kind} ${nameOf(spec)} is not removed: it belongs to ${describeOwner(owner)}`];
      const by = usersOf(kind, id);
      const service = tx.find('service', by).find((one) => stackOf('service', one) !== stack);
      const task = tx
        .find('task', by)
        .find((one) => !one.serviceId && isRunnable(one) && !hasEnded(one));
      const user = service ? `service ${nameOf(service.spec)}` : task && describeTask(tx, task);
      return user ? [`${kind} ${nameOf(spec)} is not removed: ${user} uses it`] : [];
    }),
  );
}

function removedNames({ changes }: StackContent, kind: string): Set<string> {
  return new Set(
    changes
      .filter((change) => change.kind === kind && change.action === 'remove')
      .map(({ name }) => name),
  );
}
