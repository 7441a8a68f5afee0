import type { Command } from 'commander';
import type { RebalanceMove, RebalancePlan } from '../../../common/api/cluster/maintenance.ts';
import type { TaskObject } from '../../../common/api/docker/objects.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery, ignoreNotFound } from '../../client/client.ts';
import { poll } from '../../client/poll.ts';
import { parseCount } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { Lines } from '../../output/lines.ts';
import { renderTable } from '../../output/table.ts';

interface Flags {
  readonly dryRun?: boolean;
  readonly maxMoves?: number;
  readonly detach?: boolean;
}

type Outcome = 'pending' | 'moved' | 'abandoned';

const WANTED = new Set(['ready', 'running']);

export function register(parent: Command, context: Context): void {
  parent
    .command('rebalance')
    .description('Move tasks so that services are spread evenly over the nodes')
    .argument('[service...]', 'service name or ID (default: all replicated services)')
    .option('--dry-run', 'show the moves without making them')
    .option('--max-moves <n>', 'move at most this many tasks; 0 cancels a rebalance', parseCount)
    .option('-d, --detach', 'exit without waiting for the moves')
    .action((names: string[], flags: Flags) => rebalance(context, names, flags));
}

async function rebalance(context: Context, service: string[], flags: Flags): Promise<void> {
  const { dryRun, maxMoves, detach } = flags;
  const { Moves, Skipped } = await context.api.post<RebalancePlan>('/services/rebalance', {
    query: { service, dryRun, maxMoves },
  });
  for (const { Service, Reason } of Skipped) context.err.write(`Skipped ${Service}: ${Reason}.\n`);
  if (Moves.length === 0) return print(context, 'Nothing to move.');
  const rows = Moves.map((move) => [nameOf(move), move.From, move.To]);
  print(context, renderTable(['TASK', 'FROM', 'TO'], rows));
  if (!dryRun && !detach) await waitForMoves(context, Moves);
}

async function waitForMoves(context: Context, moves: readonly RebalanceMove[]): Promise<void> {
  const screen = new Lines(context);
  const outcomes = new Map<RebalanceMove, Outcome>(moves.map((move) => [move, 'pending']));
  const having = (outcome: Outcome) => moves.filter((move) => outcomes.get(move) === outcome);
  const refresh = async () => {
    for (const [serviceId, pending] of groupBy(having('pending'), (move) => move.ServiceID)) {
      const slots = groupBy(await tasksOf(context, serviceId), ({ Slot }) => Slot);
      for (const move of pending) outcomes.set(move, outcomeOf(move, slots.get(move.Slot) ?? []));
    }
  };
  for await (const _ of poll(refresh)) {
    screen.show([`moved ${having('moved').length} of ${moves.length} tasks`]);
    if (having('pending').length === 0) break;
  }
  const abandoned = having('abandoned');
  if (abandoned.length === 0) return;
  throw new CliError(
    `${abandoned.map(nameOf).join(', ')} did not move: a task failed, the service or a node changed, or the rebalance was cancelled\n` +
      `See "swarmctl service ps ${abandoned[0]?.Service}".`,
  );
}

/** None if the service was removed meanwhile. */
async function tasksOf(context: Context, serviceId: string): Promise<TaskObject[]> {
  const query = filtersQuery([`service=${serviceId}`]);
  return (await context.api.get<TaskObject[]>('/tasks', query).catch(ignoreNotFound)) ?? [];
}

function outcomeOf({ TaskID, ToNodeID }: RebalanceMove, slot: readonly TaskObject[]): Outcome {
  const wanted = slot.filter(({ DesiredState }) => WANTED.has(DesiredState));
  const next = wanted.find(({ NodeID }) => NodeID === ToNodeID);
  const old = wanted.find(({ ID }) => ID === TaskID);
  if (old) return old.PlannedNodeID || next ? 'pending' : 'abandoned';
  if (next?.Replaces !== TaskID) return 'abandoned';
  return next.Status.State === 'running' ? 'moved' : 'pending';
}

function nameOf({ Service, Slot }: RebalanceMove): string {
  return `${Service}.${Slot}`;
}
