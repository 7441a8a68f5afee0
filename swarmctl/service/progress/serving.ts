// Words the outcome of a service as warnings and errors.

import type { Finding } from '../../../common/api/health/findings.ts';
import type { ServiceOutcome } from '../../../common/api/health/outcome.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { currentOutcomes, describeCause } from './outcome.ts';

/** Reports the running tasks that do not answer, and throws if the service does not serve. */
export async function checkServing(
  context: Context,
  serviceId: string,
): Promise<readonly Finding[]> {
  const [outcome] = await currentOutcomes(context.api, { services: [serviceId], release: true });
  if (outcome?.reason === 'not-serving') throw outcomeError(outcome);
  if (outcome) printServingWarnings(context, outcome);
  return outcome?.warnings ?? [];
}

export function printServingWarnings({ err }: Context, { warnings }: ServiceOutcome): void {
  for (const { summary, advice } of warnings)
    err.write(`WARNING: ${escapeLine(summary)}\n${escapeLine(advice)}\n`);
}

export function outageText(outcome: ServiceOutcome): string {
  return `service ${outcome.name} is not serving: ${describeCause(outcome)}`;
}

export function outcomeError(outcome: ServiceOutcome): CliError {
  const { name, reason, message, done, total } = outcome;
  const cause = describeCause(outcome);
  if (reason === 'not-serving') return new CliError(outageText(outcome));
  if (reason === 'no-data')
    return new CliError(
      `${cause}\nNothing was cancelled: the task starts once its data is available.`,
    );
  if (outcome.isJob) return new CliError(`job ${name} failed: ${message}`);
  if (reason === 'blocked') return new CliError(`service ${name} failed: ${cause}`);
  return new CliError(`only ${done} of ${total} tasks run: ${cause}`);
}

/** `message`, with the cause of the failed update, whether the service still serves, and the remedy. */
export function updateError({ update }: ServiceOutcome, message: string): CliError {
  if (!update) return new CliError(message);
  const { summary, details, serving, advice } = update;
  const verdict = serving === undefined ? '' : `The service is ${serving ? '' : 'not '}serving.`;
  const causes = [summary, ...details].filter((line) => !message.includes(line));
  return new CliError(
    [message, ...causes, verdict, advice].filter(Boolean).map(escapeLine).join('\n'),
  );
}
