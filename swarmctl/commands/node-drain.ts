import type { DrainStatus, DrainStep } from '../../common/docker/api-maintenance.ts';
import { CliError } from '../cli-error.ts';
import { type Context, print } from '../context.ts';
import { Lines } from '../output/lines.ts';
import { problemLines } from '../output/problems.ts';
import { renderTable } from '../output/table.ts';
import { escapeLine } from '../output/text-output.ts';
import { poll } from '../poll.ts';

export interface DrainFlags {
  readonly wait?: boolean;
  readonly moveVolumes?: boolean;
  readonly dryRun?: boolean;
}

/** `--wait` gives up when nothing but blocked steps has been left for this long. */
const BLOCKED_TIMEOUT_MS = 5_000;
const PROGRESS_LINES = 10;

/** `node drain`. `node` is the name for messages, and `path` its URL. */
export async function drain(
  context: Context,
  { node, path }: { readonly node: string; readonly path: string },
  { wait = false, moveVolumes = false, dryRun = false }: DrainFlags,
): Promise<void> {
  if (wait && dryRun) throw new CliError('--wait and --dry-run cannot be used together');
  const query = { moveVolumes, dryRun };
  const { State, Steps } = await context.api.post<DrainStatus>(`${path}/drain`, { query });
  const rows = Steps.map((step) => [step.Name, step.Action, describe(step)]);
  if (rows.length > 0) print(context, renderTable(['NAME', 'ACTION', 'DETAILS'], rows));
  if (wait) return waitUntilDrained(context, node, path);
  for (const hint of new Set(Steps.flatMap(({ Hint }) => Hint ?? []))) {
    print(context, escapeLine(hint));
  }
  if (dryRun) {
    if (rows.length === 0) print(context, `Node ${node} has no tasks to move.`);
    if (Steps.some(isBlocked)) context.exit.code = 1;
  } else print(context, `Node ${node} is ${State === 'drained' ? 'drained' : 'draining'}.`);
}

async function waitUntilDrained(context: Context, node: string, path: string): Promise<void> {
  const screen = new Lines(context);
  let movedAt = performance.now();
  for await (const { State, Steps } of poll(() => context.api.get<DrainStatus>(`${path}/drain`))) {
    if (State === 'none') throw new CliError(`the drain of node ${node} was cancelled`);
    if (State === 'drained') return screen.show([`Node ${node} is drained.`]);
    const underWay = Steps.filter((step) => step.State !== 'waiting').slice(0, PROGRESS_LINES);
    screen.show([
      `draining: ${Steps.length} left`,
      ...underWay.map((step) => `${step.Name}: ${describe(step)}`),
    ]);
    const blocked = Steps.filter(isBlocked);
    const isStuck = blocked.length > 0 && Steps.every((step) => isBlocked(step) || stopsLast(step));
    if (!isStuck) movedAt = performance.now();
    else if (performance.now() - movedAt > BLOCKED_TIMEOUT_MS) throw blockedError(node, blocked);
  }
}

function blockedError(node: string, blocked: readonly DrainStep[]): CliError {
  const problems = blocked.flatMap(({ Name, Message, Hint = '' }) =>
    problemLines({ what: escapeLine(`${Name}: ${Message}`), advice: escapeLine(Hint) }),
  );
  const lines = [
    `the drain of node ${node} is blocked:`,
    ...problems,
    'These tasks keep running, and the drain continues when it can.',
    `To cancel it:            swarmctl node update --availability active ${node}`,
    `To stop the tasks now:   swarmctl node update --availability drain ${node}`,
  ];
  return new CliError(lines.join('\n'));
}

function describe(step: DrainStep): string {
  return isBlocked(step) ? `blocked: ${step.Message}` : step.Message;
}

function isBlocked({ State }: DrainStep): boolean {
  return State === 'blocked';
}

function stopsLast({ Action, State }: DrainStep): boolean {
  return Action === 'stop' && State === 'waiting';
}
