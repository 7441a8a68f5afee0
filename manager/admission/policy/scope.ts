// Who owns what: stacks, the names that they reserve, and what an admin has shared.

import { type Caller, SHARED_LABEL } from '../../../common/api/access/roles.ts';
import { describeOwner, existingStacks, isSharedWith, type Ownership } from '../../model/owners.ts';
import type { ReadTx } from '../../store/types.ts';

export type Labels = Readonly<Record<string, string>>;

/** A volume as its node lists it. */
export interface KnownVolume {
  readonly name: string;
  readonly labels: Labels;
  readonly options: Labels;
}

/** Everything that the policy knows besides the spec. */
export interface Scope {
  readonly tx: ReadTx;
  readonly caller: Caller;
  /** The stacks whose names the caller must respect. Lazy, since it visits every service. */
  readonly stacks: () => readonly string[];
  /** Empty, except in the API's check for nodes that report no volumes. */
  readonly volumes: readonly KnownVolume[];
}

/** A scope, while one object is judged. */
export interface Context extends Scope {
  readonly labels?: Labels;
  readonly name: string;
  readonly stack: string | undefined;
}

export function scopeOf(tx: ReadTx, caller: Caller): Scope {
  let known: readonly string[] | undefined;
  const stacks = () => {
    known ??= caller.Stacks ? knownStacks(tx, caller.Stacks) : [];
    return known;
  };
  return { tx, caller, stacks, volumes: [] };
}

/** The stacks that exist, and those that a user's list announces. */
export function knownStacks(tx: ReadTx, own: readonly string[]): string[] {
  const names = existingStacks(tx);
  // Of two announced names that differ only in case, the first to deploy wins: else neither could.
  const folded = new Set(own.map((name) => name.toLowerCase()));
  for (const { spec } of tx.all('user'))
    for (const name of spec?.stacks ?? []) if (!folded.has(name.toLowerCase())) names.add(name);
  return [...names];
}

/** Why an existing object cannot be used. */
export function* accessViolations(
  context: Context,
  what: string,
  ownership: Ownership,
): Iterable<string> {
  if (owns(context, ownership.stack) || isSharedWith(ownership, context.stack)) return;
  yield `${what} belongs to ${describeOwner(ownership.stack)} and is not shared with stack ${context.stack} (see "swarmctl owner share" and the label ${SHARED_LABEL})`;
}

export function owns({ caller }: Scope, stack: string | undefined): boolean {
  return !caller.Stacks || (stack !== undefined && caller.Stacks.includes(stack));
}

/** A stack reserves the names `STACK_…`. Stack `a_b` takes precedence over stack `a` for `a_b_c`. */
export function* nameViolations(
  context: Context,
  what: string,
  name: string,
  isPrefix = false,
): Iterable<string> {
  const { caller, stack = '', stacks } = context;
  if (!caller.Stacks) return;
  if (!name.startsWith(`${stack}_`)) {
    yield `the name of ${what} does not start with "${stack}_"`;
    return;
  }
  const rival = stacks().find(
    (other) =>
      other.length >= stack.length &&
      !owns(context, other) &&
      (isReservedBy(other, name) || (isPrefix && startsWith(`${other}_`, name))),
  );
  if (rival) yield `the name of ${what} is reserved for stack ${rival}`;
}

export function isReservedBy(stack: string, name: string): boolean {
  return startsWith(name, `${stack}_`);
}

/** Names in the store and in DNS are case-insensitive. */
function startsWith(name: string, prefix: string): boolean {
  return name.toLowerCase().startsWith(prefix.toLowerCase());
}
