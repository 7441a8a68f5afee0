// A stack lists its members by label. These functions keep it off those that another owner has.

import { conflict } from '../../common/base/errors.ts';
import type { StackService } from '../../proto/gen/swarm/stacks.ts';
import { findByName } from '../admission/stack/specs.ts';
import { foreignReferences } from '../model/foreign-references.ts';
import { type OwnedKind, owningStack } from '../model/owners.ts';
import { nameOf } from '../model/specs/specs.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ObjectTypes, ReadTx } from '../store/types.ts';

/**
 * The stack's object of that name. Throws SWM_CONFLICT if the object is outside the stack, or another
 * stack's. A member that the admins own counts: the policy keeps deployers from changing it.
 */
export function findOwned<K extends OwnedKind>(
  tx: ReadTx,
  stack: string,
  kind: K,
  name: string,
): ObjectTypes[K] | undefined {
  const object = findByName(tx, kind, name);
  if (!object) return undefined;
  const [owner = stack, member] = [owningStack(kind, object), stackOf(kind, object)];
  if (owner === stack && member === stack) return object;
  const place = member ? `is part of stack ${member}` : 'is not part of any stack';
  const whose = owner === stack ? place : `belongs to stack ${owner}`;
  throw conflict(
    `${kind} ${name} already exists and ${whose}`,
    `Remove it, or ${kind === 'service' ? 'use another name' : 'declare it as external'}.`,
  );
}

/** The members that were not handed over. A stack removes no other network, secret or config. */
export function ownMembers<K extends OwnedKind>(
  tx: ReadTx,
  stack: string,
  kind: K,
): ObjectTypes[K][] {
  return tx.find(kind, { stack }).filter((object) => owningStack(kind, object) === stack);
}

/** A revision refers to objects by name. Throws SWM_CONFLICT if another stack has taken one since. */
export function refuseReplaced(
  tx: ReadTx,
  stack: string,
  revisionId: string,
  service: StackService,
): void {
  const revision = tx.get('stackPart', `${revisionId}/0`)?.meta;
  if (!revision) return;
  for (const { kind, object, stack: owner } of foreignReferences(tx, stack, service)) {
    // The index alone also rises with a label change, and the time alone depends on leaders' clocks.
    const isNewer =
      (object.meta?.specVersion?.index ?? 0) > (revision.version?.index ?? 0) &&
      Number(object.meta?.createdAt) >= Number(revision.createdAt);
    if (!isNewer) continue;
    const what = `${kind} ${nameOf(object.spec)}`;
    throw conflict(
      `${what} was created after the revision, and belongs to stack ${owner}`,
      `To use it anyway, run "swarmctl owner share ${what} ${stack}".`,
    );
  }
}
