// Who owns what: stacks, the names that they reserve, and what an admin has shared.

import { type Caller, SHARED_LABEL } from '../../../common/access.ts';
import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import type { ReadTx } from '../../store/types.ts';

export type Labels = Readonly<Record<string, string>>;

/** A volume on some node, or one that a service's mount will create. */
export interface KnownVolume {
  /** With `isPrefix`, only the start of a templated name. */
  readonly name: string;
  readonly isPrefix?: boolean;
  readonly labels: Labels;
  readonly options: Labels;
}

/** Everything that the policy knows besides the spec. */
export interface Scope {
  readonly tx: ReadTx;
  readonly caller: Caller;
  /** All stacks of the swarm. */
  readonly stacks: readonly string[];
  readonly volumes: readonly KnownVolume[];
}

/** A scope, while one object is judged. */
export interface Context extends Scope {
  readonly name: string;
  readonly stack: string | undefined;
}

export function owns({ caller }: Scope, stack: string | undefined): boolean {
  return !caller.Stacks || (stack !== undefined && caller.Stacks.includes(stack));
}

export function isShared({ stack }: Context, labels: Labels): boolean {
  const stacks = (labels[SHARED_LABEL] ?? '').split(',').map((name) => name.trim());
  return stacks.includes('*') || (Boolean(stack) && stacks.includes(stack ?? ''));
}

/** Why an existing object with these labels cannot be used. */
export function* useViolations(context: Context, what: string, labels: Labels): Iterable<string> {
  const stack = labels[STACK_LABEL];
  if (owns(context, stack) || isShared(context, labels)) return;
  yield `${what} ${stack ? `belongs to stack ${stack}` : 'is outside any stack'} and lacks the label ${SHARED_LABEL}`;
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
  const rival = stacks.find(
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
