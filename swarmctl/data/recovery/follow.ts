import type {
  RecoveryStatus,
  RecoveryStep,
  UnrestoredStep,
} from '../../../common/api/data/recovery.ts';
import type { Diagnosis } from '../../../common/api/health/findings.ts';
import { plural } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { poll } from '../../client/poll.ts';
import { type Context, describeError, print } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { lossLine, section } from './plan.ts';

export const RESUME = '"swarmctl backup recover --resume"';
export const ACCEPT_FLAG = '--accept-data-loss';

export interface FollowOptions {
  readonly timeoutMs: number;
  readonly acceptsLoss: boolean;
}

interface Progress {
  readonly steps: readonly RecoveryStep[];
  readonly unrestored: readonly UnrestoredStep[];
}

/** Prints each change until all services run. Throws with what keeps them from it, or with a loss that nobody accepted. */
export async function followRecovery(context: Context, options: FollowOptions): Promise<void> {
  const unrestored = await awaitServices(context, options.timeoutMs);
  if (unrestored.length === 0) return print(context, 'The swarm is recovered: all services run.');
  const count = plural(unrestored.length, 'volume');
  if (options.acceptsLoss || unrestored.every(({ Accepted }) => Accepted)) {
    const title = `The swarm is recovered WITHOUT the data of ${count}, as you accepted`;
    return print(context, section(title, unrestored.map(lossLine)).join('\n'));
  }
  const lines = section(`the swarm runs WITHOUT the data of ${count}`, unrestored.map(lossLine));
  throw new CliError(
    `${lines.join('\n')}\nRestore the data, or accept its loss with "swarmctl backup recover --resume ${ACCEPT_FLAG}".`,
  );
}

async function awaitServices(context: Context, timeoutMs: number): Promise<Progress['unrestored']> {
  const shown = new Set<string>();
  let fewest = Infinity;
  let progressAt = performance.now();
  try {
    for await (const { steps, unrestored } of poll(() => readProgress(context))) {
      for (const step of steps) {
        // A crash loop repeats its messages, with a count that changes.
        const key = step.State === 'failing' ? step.Name : lineOf(step);
        if (!shown.has(key)) print(context, lineOf(step));
        shown.add(key);
      }
      const open = steps.filter(({ State }) => State !== 'done');
      if (open.length === 0) return unrestored;
      if (open.length < fewest || open.some(({ State }) => State === 'running'))
        progressAt = performance.now();
      fewest = Math.min(fewest, open.length);
      const isLate = timeoutMs > 0 && performance.now() - progressAt > timeoutMs;
      if (isLate || needsPerson(open)) throw incomplete({ steps: open, unrestored });
    }
    throw new CliError('the status of the recovery is unavailable');
  } catch (error) {
    if (shown.size === 0) throw error;
    throw new CliError(
      `${describeError(error)}\nThe recovery continues: follow it with ${RESUME}.`,
    );
  }
}

async function readProgress({ api }: Context): Promise<Progress> {
  const status = await api.get<RecoveryStatus>('/swarm/recovery');
  // A daemon of 0.3.0 does not list the unrestored volumes.
  const { Restores, Services, Unrestored: unrestored = [] } = status;
  const steps = [
    ...Restores.map((step) => ({ ...step, Name: `volume ${step.Name}` })),
    ...Services.map((step) => ({ ...step, Name: `service ${step.Name}` })),
  ];
  if (steps.some(({ State }) => State !== 'done')) return { steps, unrestored };
  // Running tasks do not prove that their routes serve.
  const { findings } = await api.get<Diagnosis>('/findings', { probe: 1 });
  for (const { object, serving, summary } of findings) {
    if (serving === false)
      steps.push({ Name: `service ${object.name}`, State: 'waiting', Message: summary });
  }
  return { steps, unrestored };
}

/** The services that fail beside a blocked one are likely its clients. */
function needsPerson(open: readonly RecoveryStep[]): boolean {
  const rest = open.filter(({ State }) => State !== 'blocked');
  return rest.length < open.length && rest.every(({ State }) => State === 'failing');
}

function incomplete({ steps, unrestored }: Progress): CliError {
  const lines = [
    'the recovery is not complete:',
    ...steps.map((step) => `  - ${lineOf(step)}`),
    ...section('NOT restored', unrestored.map(lossLine)),
  ];
  return new CliError(lines.join('\n'));
}

function lineOf({ Name, Message }: RecoveryStep): string {
  return escapeLine(`${Name}: ${Message}`);
}
