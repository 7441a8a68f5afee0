// Matches the words of a command line, the cluster's nodes and the inspected machines.
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { CliError } from '../../../base/cli-error.ts';
import type { SshDestination } from '../../../client/ssh/destination.ts';
import type { Facts } from '../facts/facts.ts';
import type { Inventory } from '../inventory.ts';
import { isMachineOf, isMember, nodeName } from '../plan/membership.ts';
import type { Problem } from '../plan/problem.ts';
import { machineName } from '../remote/machine.ts';

/**
 * `left`: the machine is in no cluster. `replaced`: it is another node or machine by now, and must
 * not be touched. `unknown`: no SSH destination is known.
 */
export type MachineState = 'member' | 'left' | 'replaced' | 'unreachable' | 'unknown';

export interface MachineStatus {
  readonly state: MachineState;
  /** Its SSH destination, or empty. */
  readonly name: string;
  /** Only for `member` and `left`. */
  readonly facts: Facts | undefined;
  /** Only for `unreachable`. */
  readonly failure?: Problem | undefined;
}

/** A node and its machine. */
export interface Host extends MachineStatus {
  readonly node: NodeObject;
}

export interface Inspection {
  readonly inventory: Inventory;
  readonly inspected: readonly Facts[];
  readonly failures: readonly Problem[];
}

export function hostOf(node: NodeObject, inspection: Inspection): Host {
  const facts = inspection.inspected.find((one) => isMachineOf(node, one));
  if (facts) return { node, state: 'member', name: facts.name, facts };
  const status = statusAt(inspection.inventory.get(node.ID), inspection);
  const isOther = status.facts && status.facts.hostname !== nodeName(node);
  return isOther ? { node, ...status, state: 'replaced', facts: undefined } : { node, ...status };
}

/** The machine at a node's recorded destination, given that it does not act as that node. */
export function statusAt(
  destination: SshDestination | undefined,
  { inspected, failures }: Inspection,
): MachineStatus {
  const name = destination ? machineName(destination) : '';
  const facts = inspected.find((one) => one.name === name);
  if (facts && !isMember(facts)) return { state: 'left', name, facts };
  if (facts) return { state: 'replaced', name, facts: undefined };
  const failure = failures.find(({ machine }) => machine === name);
  return { state: failure ? 'unreachable' : 'unknown', name, facts: undefined, failure };
}

/** The node with this ID, hostname or recorded destination. Throws CliError if there are several. */
export function nodeNamed(
  word: string,
  nodes: readonly NodeObject[],
  inventory: Inventory,
): NodeObject | undefined {
  const recorded = ({ ID }: NodeObject) => {
    const destination = inventory.get(ID);
    if (!destination) return [];
    return [machineName(destination), machineName({ ...destination, user: undefined })];
  };
  const byId = nodes.find(({ ID }) => ID === word);
  const matches = nodes.filter((node) => [nodeName(node), ...recorded(node)].includes(word));
  if (byId || matches.length < 2) return byId ?? matches[0];
  const choices = matches.map(({ ID, Status }) => `${ID} (${Status.State})`).join(', ');
  throw new CliError(`${word} matches several nodes. Use an ID: ${choices}`);
}

export function roleOf(node: NodeObject): string {
  return node.ManagerStatus?.Leader ? 'leader' : node.Spec.Role;
}

/** Workers, followers, the leader: leadership then changes only once. */
export function leaderLast(node: NodeObject): number {
  return ['worker', 'manager', 'leader'].indexOf(roleOf(node));
}

export function isUp({ Status }: NodeObject): boolean {
  return Status.State === 'ready';
}

/** Why a command cannot work on the machine, and the remedy. */
export function accessProblem({ state, name, failure }: MachineStatus): [string, string] {
  if (failure) return [`${name}: ${failure.text}`, failure.remedy];
  if (state === 'left') return [`${name} has left the cluster`, 'Use `swarmctl cluster remove`.'];
  const text = name ? `${name} is no longer its machine` : 'no SSH destination is known';
  return [text, 'To record it, run `swarmctl cluster add [USER@]HOST`.'];
}
