import { SwarmError } from '../../../common/errors.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { isUsableBy, ownershipOf } from '../../model/owners.ts';
import { containerOf, nameOf, networksOf } from '../../model/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { findStack } from '../revisions.ts';

/**
 * Throws SWM_CONFLICT if `spec`, which has ids, uses an object that another stack created after the request.
 * An admin may use any stack's objects, but asked for the one that had the name then.
 */
export function refuseReplacedReferences(
  tx: ReadTx,
  { stack, revisionId }: { readonly stack: string; readonly revisionId: string },
  spec: ServiceSpec,
): void {
  const stored = findStack(tx, stack);
  const requestedAt = stored?.revisions.find(({ id }) => id === revisionId)?.createdAt;
  // A rehearsal has no revision yet.
  if (!requestedAt) return;
  const { secrets = [], configs = [] } = containerOf(spec) ?? {};
  const references = [
    ...secrets.map(({ secretId }) => ['secret', secretId] as const),
    ...configs.map(({ configId }) => ['config', configId] as const),
    ...networksOf(spec).map(({ target }) => ['network', target] as const),
  ];
  for (const [kind, id] of references) {
    const object = tx.get(kind, id);
    if (!object?.meta?.createdAt || object.meta.createdAt <= requestedAt) continue;
    // The clock of an earlier leader may have been ahead.
    if ((object.meta.version?.index ?? 0) < (stored?.meta?.specVersion?.index ?? 0)) continue;
    const owner = ownershipOf(kind, object);
    if (owner.stack === undefined || isUsableBy(owner, stack)) continue;
    throw new SwarmError(
      'SWM_CONFLICT',
      `${kind} ${nameOf(object.spec)} was replaced during the rollout by one of stack ${owner.stack}: deploy again to use it`,
    );
  }
}
