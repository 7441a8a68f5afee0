import { TimeSlices } from '../../../common/async/time-slices.ts';
import type { Stack } from '../../../proto/gen/swarm/stacks.ts';
import type { OwnedKind } from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { Store } from '../../store/types.ts';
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

/** Removes the services, then the rest once their tasks have stopped. Resolves with false until then. */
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
  await removeUnused(store, objectsOf('service'));
  const hasTasks = store.view((tx) => tx.find('task', by).some((task) => isLingering(tx, task)));
  if (hasTasks && waitsForTasks) return false;
  await removeUnused(store, [...SHARED_KINDS.flatMap(objectsOf), { kind: 'stack', id: stack.id }]);
  return true;
}
