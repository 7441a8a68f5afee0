import type { StackObject, StackRevision } from '../../../common/api/stacks/stack.ts';

/** The keys of the services that rolled themselves back, by how that ended. */
export type Rollbacks = Record<'completed' | 'paused', string[]>;

/** The last line of a deploy or rollback that failed, with the way on. */
export function outcomeOf(
  { Message, Name, Revision, Services, State }: StackObject,
  revisions: readonly StackRevision[],
  revision: number,
  { completed: rolledBack, paused }: Rollbacks,
): string {
  const failed = `Revision ${revision} of stack ${Name} failed`;
  if (State === 'rolled-back') {
    const exceptions = revisions.find((one) => one.Revision === Revision)?.Message;
    return `${failed}, and was rolled back${exceptions ? ` in part: ${exceptions}` : ''}.`;
  }
  if (Revision > revision) return `${failed}, and so did the rollback: ${Message}`;
  // A deploy without changes checks a rollback that succeeded earlier.
  const isRollback = revisions.some(
    (one) => one.Revision === revision && one.RollbackOf && one.State !== 'deployed',
  );
  if (paused.length > 0 || (isRollback && rolledBack.length === 0)) {
    const also = paused.length > 0 ? `, and so did the rollback of ${paused.join(', ')}` : '';
    return `${failed}${also}: see "swarmctl why ${Name}". If a newer release has migrated data, deploy such a release, or restore a backup.`;
  }
  const canRollBack = revisions.some((one) => one.Revision < revision && one.State === 'deployed');
  if (rolledBack.length > 0) {
    const rest =
      canRollBack && Services.length > rolledBack.length
        ? ` Any other changes stay, unless you run "swarmctl stack rollback ${Name}".`
        : '';
    return `${failed}, and ${rolledBack.join(', ')} ${rolledBack.length > 1 ? 'were' : 'was'} rolled back. Fix the cause and deploy again.${rest}`;
  }
  const isUnchanged = revisions.some(
    (one) => one.Revision === revision && one.State === 'deployed',
  );
  const remedy = canRollBack && !isUnchanged ? `, or run "swarmctl stack rollback ${Name}"` : '';
  return `${failed}. Fix the cause and deploy again${remedy}.`;
}
