// The services that a stack's entries write, and what they add to the stack's use.

import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackUse } from '../../../proto/gen/swarm/stack_limits.ts';
import { StackEntry_Action as Action, type StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf, findStack, isUnderWay, serviceOf } from '../../model/specs/stack-content.ts';
import { ownedSpec } from '../../model/stack-limits/headroom.ts';
import { maxUse, NO_USE, sumUse, useChange } from '../../model/stack-limits/use.ts';
import type { ReadTx } from '../../store/types.ts';
import { preStartSpec, withStepLimits } from './pre-start.ts';
import { findByName, mergedSpec } from './specs.ts';

/** The writes of one entry in their order, pre-start steps first, with the change in use of each. */
export interface Writes {
  readonly entry: StackEntry;
  readonly specs: readonly ServiceSpec[];
  readonly changes: readonly StackUse[];
}

/** The specs that the stack's rollout has yet to write, and the most that they add to its use. */
export function pendingWrites(
  tx: ReadTx,
  stack: string,
): { specs: ServiceSpec[]; growth: StackUse } {
  const stored = findStack(tx, stack);
  const revision = isUnderWay(stored) ? stored?.revisions.at(-1) : undefined;
  const context = { tx, stack, isRollback: Boolean(revision?.rollbackOf) };
  const all = contentOf(tx, revision)
    .entries.filter(({ action }) => action >= Action.WRITE)
    .map((entry) => writesOf(context, entry));
  return { specs: all.flatMap(({ specs }) => specs), growth: growthOf(all) };
}

export function growthOf(all: readonly Writes[]): StackUse {
  return sumUse(all.flatMap(({ changes }) => changes).map((change) => maxUse(change, NO_USE)));
}

export function writesOf(
  { tx, stack, isRollback }: { tx: ReadTx; stack: string; isRollback: boolean },
  entry: StackEntry,
): Writes {
  const service = serviceOf(entry);
  const current = findByName(tx, 'service', nameOf(service.spec));
  const spec = mergedSpec(service, current?.spec);
  const runsSteps = !isRollback && entry.preStartHash !== current?.stackStamp?.preStartHash;
  const steps = (runsSteps ? service.preStart : []).map((step, index) =>
    withStepLimits(preStartSpec(spec, step, index), spec, entry),
  );
  const specs = [...steps, spec];
  const changes = specs.map((one) => useChange(tx, ownedSpec(tx, stack, nameOf(one)), one));
  return { entry, specs, changes };
}
