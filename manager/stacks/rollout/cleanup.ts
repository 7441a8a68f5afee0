import { TimeSlices } from '../../../common/async/time-slices.ts';
import type { Stack } from '../../../proto/gen/swarm/stacks.ts';
import { dependencyEdges } from '../../model/dependencies.ts';
import type { OwnedKind } from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx, Store } from '../../store/types.ts';
import { garbageOf, isInUse, type ObjectRef, SHARED_KINDS } from '../leftovers.ts';
import type { StackContext } from '../new-revision.ts';
import { ownMembers } from '../ownership.ts';
import { isLingering } from '../progress.ts';
import { pruneService } from '../writes.ts';

/** Leaves the networks, secrets and configs that are in use. */
export function removeUnused(store: Store, objects: readonly ObjectRef[]): Promise<void> {
  return store.batch(objects, (tx, object) => {
    if (tx.get(object.kind, object.id) && !isInUse(tx, object)) tx.remove(object.kind, object.id);
  });
}

export function pruneServices(
  store: Store,
  { spec }: Stack,
  services: readonly ObjectRef[],
): Promise<void> {
  return store.batch(services, (tx, { id }) => pruneService(tx, id, !spec?.caller));
}

export async function collectGarbage(
  context: StackContext,
  name: string,
  stack: Stack | undefined,
): Promise<void> {
  const { store } = context;
  const garbage = await new TimeSlices(context, 'stacks: garbage').run(
    garbageOf(store.draft(), name, stack),
  );
  await removeUnused(store, garbage);
}

/** Removes the services, dependents first, then the rest once their tasks have stopped. Resolves with false until then. */
export async function removeAll(
  store: Store,
  stack: Stack,
  waitsForTasks: boolean,
): Promise<boolean> {
  const by = { stack: nameOf(stack.spec) };
  const objectsOf = (kind: OwnedKind) =>
    store
      .view((tx) => (kind === 'service' ? tx.find(kind, by) : ownMembers(tx, by.stack, kind)))
      .map(({ id }) => ({ kind, id }));
  const awaited = new Set(waitsForTasks ? store.view((tx) => stillNeeded(tx, by.stack)) : []);
  await removeUnused(
    store,
    objectsOf('service').filter(({ id }) => !awaited.has(id)),
  );
  if (awaited.size > 0) return false;
  const hasTasks = store.view((tx) => tx.find('task', by).some((task) => isLingering(tx, task)));
  if (hasTasks && waitsForTasks) return false;
  await removeUnused(store, [...SHARED_KINDS.flatMap(objectsOf), { kind: 'stack', id: stack.id }]);
  return true;
}

/** The IDs of the services that a dependent may still use: a worker flushes to its database as it stops. */
function stillNeeded(tx: ReadTx, stack: string): string[] {
  const services = tx.find('service', { stack });
  const stopping = tx.find('task', { stack }).filter((task) => isLingering(tx, task));
  const alive = new Set([
    ...services.map(({ spec }) => nameOf(spec)),
    ...stopping.map((task) => task.serviceAnnotations?.name),
  ]);
  const used = new Set(
    dependencyEdges(tx, stack).flatMap(({ from, to }) => (alive.has(from) ? to : [])),
  );
  const needed = services.filter(({ spec }) => used.has(nameOf(spec)));
  // Partial deploys can leave a cycle.
  const isCycle = needed.length === services.length && stopping.length === 0;
  return isCycle ? [] : needed.map(({ id }) => id);
}
