import type { RecoveryStatus, RecoveryStep } from '../../../common/docker/api-recovery.ts';
import type { Diagnosis } from '../../../common/findings.ts';
import { CliError } from '../../cli-error.ts';
import { type Context, describeError, print } from '../../context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { poll } from '../../poll.ts';

export const RESUME = '"swarmctl backup recover --resume"';

/** Prints each change until all services run with their data. Throws with what keeps them from it. */
export async function followRecovery(context: Context, timeoutMs: number): Promise<void> {
  const shown = new Set<string>();
  let fewest = Infinity;
  let progressAt = performance.now();
  try {
    for await (const steps of poll(() => readSteps(context))) {
      // A crash loop repeats its messages.
      for (const line of steps.map(lineOf).filter((one) => !shown.has(one))) {
        shown.add(line);
        print(context, line);
      }
      const open = steps.filter(({ State }) => State !== 'done');
      if (open.length === 0) return print(context, 'The swarm is recovered: all services run.');
      if (open.length < fewest || open.some(({ State }) => State === 'running'))
        progressAt = performance.now();
      fewest = Math.min(fewest, open.length);
      const isLate = timeoutMs > 0 && performance.now() - progressAt > timeoutMs;
      if (isLate || needsPerson(open)) throw incomplete(open);
    }
  } catch (error) {
    if (shown.size === 0) throw error;
    throw new CliError(
      `${describeError(error)}\nThe recovery continues: follow it with ${RESUME}.`,
    );
  }
}

async function readSteps({ api }: Context): Promise<RecoveryStep[]> {
  const { Restores, Services } = await api.get<RecoveryStatus>('/swarm/recovery');
  const steps = [
    ...Restores.map((step) => ({ ...step, Name: `volume ${step.Name}` })),
    ...Services.map((step) => ({ ...step, Name: `service ${step.Name}` })),
  ];
  if (steps.some(({ State }) => State !== 'done')) return steps;
  // Running tasks do not prove that their routes serve.
  const { findings } = await api.get<Diagnosis>('/findings');
  for (const { object, serving, summary } of findings) {
    if (serving === false)
      steps.push({ Name: `service ${object.name}`, State: 'waiting', Message: summary });
  }
  return steps;
}

/** The services that fail beside a blocked one are likely its clients. */
function needsPerson(open: readonly RecoveryStep[]): boolean {
  const rest = open.filter(({ State }) => State !== 'blocked');
  return rest.length < open.length && rest.every(({ State }) => State === 'failing');
}

function incomplete(open: readonly RecoveryStep[]): CliError {
  const lines = open.map((step) => `\n  - ${lineOf(step)}`);
  return new CliError(`the recovery is not complete:${lines.join('')}`);
}

function lineOf({ Name, Message }: RecoveryStep): string {
  return escapeLine(`${Name}: ${Message}`);
}
