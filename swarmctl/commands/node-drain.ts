import type { DrainStatus, DrainStep } from '../../common/api/cluster/maintenance.ts';
import { CliError } from '../base/cli-error.ts';
import {
  blockedLines,
  describeStep,
  drainTable,
  followDrain,
  isBlocked,
} from '../cluster/swarm/drain.ts';
import { type Context, print } from '../output/context.ts';
import { Lines } from '../output/lines.ts';
import { escapeLine } from '../output/text-output.ts';

export interface DrainFlags {
  readonly wait?: boolean;
  readonly moveVolumes?: boolean;
  readonly dryRun?: boolean;
}

const PROGRESS_LINES = 10;

/** `node drain`. `node` is the name for messages, and `ref` is the one for the API. */
export async function drain(
  context: Context,
  { node, ref }: { readonly node: string; readonly ref: string },
  { wait = false, moveVolumes = false, dryRun = false }: DrainFlags,
): Promise<void> {
  if (wait && dryRun) throw new CliError('--wait and --dry-run cannot be used together');
  const path = `/nodes/${ref}`;
  const confirmSite =
    wait &&
    (await (
      await import('../service/site.ts')
    ).watchSite(context, { node: decodeURIComponent(ref) }));
  const query = { moveVolumes, dryRun };
  const { State, Steps } = await context.api.post<DrainStatus>(`${path}/drain`, { query });
  if (Steps.length > 0) print(context, drainTable(Steps));
  if (Steps.some((step) => step.Name.startsWith('volume ') && !isBlocked(step)))
    print(context, 'Each move leaves a stale copy. To list or remove those: swarmctl volume kept');
  if (confirmSite) {
    await waitUntilDrained(context, node, path);
    return confirmSite({ done: `node ${node} is drained` });
  }
  for (const hint of new Set(Steps.flatMap(({ Hint }) => Hint ?? []))) {
    print(context, escapeLine(hint));
  }
  if (dryRun) {
    if (Steps.length === 0) print(context, `Node ${node} has no tasks to move.`);
    if (Steps.some(isBlocked)) context.exit.code = 1;
  } else print(context, `Node ${node} is ${State === 'drained' ? 'drained' : 'draining'}.`);
}

async function waitUntilDrained(context: Context, node: string, path: string): Promise<void> {
  const screen = new Lines(context);
  const blocked = await followDrain(node, {
    read: () => context.api.get<DrainStatus>(`${path}/drain`),
    show: (steps) => {
      const underWay = steps.filter((step) => step.State !== 'waiting').slice(0, PROGRESS_LINES);
      const lines = underWay.map((step) => `${step.Name}: ${describeStep(step)}`);
      screen.show([`draining: ${steps.length} left`, ...lines]);
    },
  });
  if (blocked.length > 0) throw blockedError(node, blocked);
  screen.show([`Node ${node} is drained.`]);
}

function blockedError(node: string, blocked: readonly DrainStep[]): CliError {
  const lines = [
    `the drain of node ${node} is blocked:`,
    ...blockedLines(blocked),
    'These tasks keep running, and the drain continues when it can.',
    `To cancel it:            swarmctl node update --availability active ${node}`,
    `To stop the tasks now:   swarmctl node update --availability drain ${node}`,
  ];
  return new CliError(lines.join('\n'));
}
