import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { SERVING_FAULTS } from '../../../common/api/health/findings.ts';
import { taskReasonOf } from '../../../common/api/health/task-reason.ts';
import { CliError } from '../../base/cli-error.ts';
import { poll } from '../../client/poll.ts';
import type { Context } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { describeFinding, fetchDiagnosis, LastingErrors, serviceFindings } from './findings.ts';

/**
 * Reports the running tasks that do not answer, and throws if the service does not serve. A port
 * that was never open only warns: nothing tells a wrong port from a server that is still starting.
 */
export async function checkServing(context: Context, serviceId: string): Promise<void> {
  const findings = await serviceFindings(context.api, serviceId);
  const faults = findings.filter(({ kind }) => SERVING_FAULTS.includes(kind));
  const fatal = faults.find(({ kind, serving }) => serving === false && kind !== 'not-listening');
  if (fatal)
    throw new CliError(`service ${fatal.object.name} is not serving: ${describeFinding(fatal)}`);
  for (const { summary, advice } of faults) {
    context.err.write(`WARNING: ${escapeLine(summary)}\n${escapeLine(advice)}\n`);
  }
}

/**
 * Waits until a service whose tasks run serves. Resolves with the reason if an error outlasts its
 * grace, or if `timeoutMs` passes.
 */
export async function awaitServing(
  { api }: Context,
  service: string,
  onWait: (line: string) => void,
  timeoutMs = Infinity,
): Promise<string | undefined> {
  const errors = new LastingErrors();
  const deadline = performance.now() + timeoutMs;
  for await (const diagnosis of poll(() => fetchDiagnosis(api, 'service', service))) {
    if (diagnosis?.serving !== false) break;
    // The last update may have paused for the very outage that has just been mended.
    const causes = diagnosis.findings.filter(({ kind }) => kind !== 'update-paused');
    const now = performance.now();
    const cause = errors.observe(causes, now) ?? (now > deadline ? causes[0] : undefined);
    if (cause) return `service ${service} is not serving: ${describeFinding(cause)}`;
    onWait(`waiting for ${service} to serve${causes[0] ? `: ${causes[0].summary}` : ''}`);
  }
  return undefined;
}

/** Throws if the managers have rolled back the update that followed `before`. */
export async function checkNotRolledBack(
  context: Context,
  before: ServiceObject,
  { ID, UpdateStatus }: ServiceObject,
): Promise<void> {
  if (!UpdateStatus?.State?.startsWith('rollback_')) return;
  if (UpdateStatus.StartedAt === before.UpdateStatus?.StartedAt) return;
  throw await updateError(context, ID, 'service update rolled back');
}

/** `message`, with the cause of the failed update, whether the service still serves, and the remedy. */
export async function updateError(
  context: Context,
  serviceId: string,
  message: string,
): Promise<CliError> {
  const findings = await serviceFindings(context.api, serviceId);
  const found = findings.find(
    ({ kind }) => kind === 'update-paused' || kind === 'update-rolled-back',
  );
  if (!found) return new CliError(message);
  const { summary, details, serving, advice } = found;
  const verdict = serving === undefined ? '' : `The service is ${serving ? '' : 'not '}serving.`;
  const causes = [summary, ...details].filter((line) => !message.includes(line));
  return new CliError(
    [message, ...causes, verdict, advice].filter(Boolean).map(escapeLine).join('\n'),
  );
}

/** What the starting tasks wait for, as a line of progress. */
export function listenWaitLines(tasks: readonly TaskObject[]): string[] {
  const task = tasks.find((one) => awaitsPort(one) || awaitsResponse(one));
  return task ? [`  ${task.Status.Message}`] : [];
}

/** An update that tolerates failures completes, while the restarts of its tasks wait without a deadline. */
export function throwIfNeverListening(
  { UpdateStatus }: ServiceObject,
  tasks: readonly TaskObject[],
): void {
  if (UpdateStatus?.State !== 'completed' || !tasks.some(awaitsPort)) return;
  const failed = tasks.find((task) => taskReasonOf(task) === 'listen-timeout');
  if (failed) throw new CliError(`service update failed: a task was ${failed.Status.Err}`);
}

function awaitsPort({ Status }: TaskObject): boolean {
  return taskReasonOf({ Status }) === 'awaiting-port';
}

function awaitsResponse({ Status }: TaskObject): boolean {
  return Status.State === 'starting' && Status.Reason === 'awaiting-response';
}
