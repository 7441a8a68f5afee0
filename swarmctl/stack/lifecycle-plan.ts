/** Which services `stack stop`, `start` and `restart` act on, and in which order. Pure. */

import type { ServiceAction, StackMember } from '../../common/api/stacks/commands.ts';
import type { StackDependency } from '../../common/api/stacks/stack.ts';

/** By the key of each service. */
export type Actions = ReadonlyMap<string, ServiceAction>;
type Members = readonly StackMember[];

export const isStopped = ({ State }: StackMember): boolean =>
  State === 'stopped' || State === 'stopping';

/** As in Compose, a start includes dependencies, and a restart the dependents with `restart: true`. */
export function planActions(
  action: ServiceAction,
  members: Members,
  named: readonly string[],
  withDeps = true,
): Actions {
  if (named.length === 0) {
    // Only a job or one-shot service that is named runs again.
    const isOnlyStarted = (one: StackMember) => isStopped(one) || one.Job || one.Completed;
    return new Map(
      members
        .filter(({ OnDemand }) => !OnDemand)
        .map((one) => [one.Key, action === 'restart' && isOnlyStarted(one) ? 'start' : action]),
    );
  }
  const chosen = new Set(members.filter(({ Key }) => named.includes(Key)));
  for (const member of withDeps && action !== 'stop' ? chosen : []) {
    const isIncluded = (other: StackMember) =>
      action === 'start' ? edge(member, other) : edge(other, member)?.Restart && !isStopped(other);
    for (const other of members.filter(isIncluded)) chosen.add(other);
  }
  return new Map([...chosen].map(({ Key }) => [Key, action]));
}

export function isSettled(
  action: ServiceAction | undefined,
  { State, Serving }: StackMember,
): boolean {
  return action === 'stop' ? State === 'stopped' : State === 'ready' && Serving;
}

/** The services whose turn it is. `members` are those of `actions`, read after the last request was `sent`. */
export function dueMembers(
  actions: Actions,
  members: Members,
  sent: ReadonlySet<string>,
): StackMember[] {
  const waitsFor = (member: StackMember, other: StackMember) => {
    const stops = actions.get(member.Key) === 'stop';
    const dependency = stops ? edge(other, member) : edge(member, other);
    if (!dependency) return false;
    return !sent.has(other.Key) || !(stops ? other.State === 'stopped' : isMet(dependency, other));
  };
  const waiting = members.filter(({ Key }) => !sent.has(Key));
  const due = waiting.filter((member) => !members.some((other) => waitsFor(member, other)));
  // Dependencies from different revisions can form a cycle.
  const isCycle = waiting.every((member) => waiting.some((other) => waitsFor(member, other)));
  return isCycle ? waiting : due;
}

function edge({ DependsOn }: StackMember, to: StackMember): StackDependency | undefined {
  return DependsOn.find(({ Key }) => Key === to.Key);
}

function isMet(
  { Condition, Optional }: StackDependency,
  { State, Started, Completed }: StackMember,
): boolean {
  if (State === 'failed') return Optional === true;
  if (Condition === 'completed') return Completed;
  return State === 'ready' || (Condition === 'started' && Started);
}
