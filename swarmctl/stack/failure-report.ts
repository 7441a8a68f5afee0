import { isDeepStrictEqual } from 'node:util';
import type { ServiceObject, TaskObject } from '../../common/api/docker/objects.ts';
import type { Diagnosis } from '../../common/api/health/findings.ts';
import type { StackServiceStatus } from '../../common/api/stacks/stack.ts';
import { plural } from '../../common/base/text.ts';
import { filtersQuery, ignoreNotFound } from '../client/client.ts';
import { poll } from '../client/poll.ts';
import { type Context, describeError } from '../output/context.ts';
import { findingLines } from '../output/objects/findings.ts';
import { escapeLine } from '../output/text-output.ts';
import { fetchDiagnosis } from '../service/progress/findings.ts';

export interface Failure {
  readonly service: StackServiceStatus;
  /** The findings of `swarmctl why`, with the task's last log lines. */
  readonly explanation: readonly string[];
  /** The one that failed. */
  readonly task: TaskObject | undefined;
}

const LOG_LINES = 10;

/** Call this at once: a rollback removes the failed task. Never rejects. */
export async function examine(context: Context, service: StackServiceStatus): Promise<Failure> {
  const { FailedTask, ID } = service;
  const explain = async (type: string, object: string | undefined) => {
    if (!object) return [];
    const query = { object, type, tail: LOG_LINES };
    const { findings } = await context.api.get<Diagnosis>('/findings', query);
    return findings.flatMap((finding) => findingLines(finding, Date.now(), { named: true }));
  };
  const [explanation, task] = await Promise.all([
    explain('task', FailedTask)
      .then((lines) => (lines.length > 0 ? lines : explain('service', ID)))
      .catch((error: unknown) => [escapeLine(`No details are available: ${describeError(error)}`)]),
    FailedTask
      ? context.api.get<TaskObject>(`/tasks/${FailedTask}`).catch(() => undefined)
      : undefined,
  ]);
  return { service, explanation, task };
}

/** Waits for the service's own rollback, if one is under way. Resolves with how one has ended after `since`. */
export async function awaitRollback(
  { api }: Context,
  { service: { ID } }: Failure,
  since: string | undefined,
  onWait: () => void,
): Promise<'completed' | 'paused' | undefined> {
  if (!ID) return undefined;
  const answers = poll(() => api.get<ServiceObject>(`/services/${ID}`).catch(ignoreNotFound));
  for (;;) {
    const { State, CompletedAt = '' } = (await answers.next()).value?.UpdateStatus ?? {};
    // A deploy that fails before it updates the service leaves the status of an earlier one.
    const isEarlier = Date.parse(CompletedAt) < Date.parse(since ?? '');
    if (State === 'rollback_paused') return 'paused';
    if (State !== 'rollback_started')
      return State === 'rollback_completed' && !isEarlier ? 'completed' : undefined;
    onWait();
  }
}

/** Why the service failed, and what serves in its place. `cause` replaces its status message. */
export async function failureLines(
  context: Context,
  failure: Failure,
  cause?: readonly string[],
): Promise<string[]> {
  const { Key, Message = 'no reason was reported' } = failure.service;
  const serving = await servingLine(context, failure).catch(() => undefined);
  return [
    ...(cause ?? [escapeLine(`Service ${Key} failed: ${Message}`)]),
    ...failure.explanation,
    ...(serving ? [escapeLine(serving)] : []),
  ];
}

async function servingLine(context: Context, { service, task }: Failure): Promise<string> {
  const { ID, Key, Name } = service;
  const query = filtersQuery([`service=${ID}`]);
  const tasks = ID ? await context.api.get<TaskObject[]>('/tasks', query) : [];
  const running = tasks.filter(
    ({ DesiredState, Status }) => DesiredState === 'running' && Status.State === 'running',
  );
  const newest = tasks.toSorted((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt))[0];
  // A rejected change of routes has no tasks of its own.
  const isRestored =
    !task &&
    (await context.api.get<ServiceObject>(`/services/${ID}`).catch(() => undefined))?.Releases
      ?.RolledBack;
  const old = running.filter(
    ({ Spec }) => isRestored || !isDeepStrictEqual(Spec, (task ?? newest)?.Spec),
  );
  if (ID && old.length > 0) {
    const isDown = (await fetchDiagnosis(context.api, 'service', ID))?.serving === false;
    const isNew = ({ CreatedAt }: TaskObject) =>
      Date.parse(CreatedAt) > Date.parse(task?.CreatedAt ?? '');
    return isDown
      ? `The previous version of ${Key} has ${count(old)}, and does not serve: see "swarmctl why ${Name}".`
      : `The previous version of ${Key} ${old.every(isNew) ? 'serves again' : 'still serves'}, with ${count(old)}.`;
  }
  return running.length > 0
    ? `${Key} has ${count(running)} of this version, and none of a previous one.`
    : `${Key} has no running task.`;
}

function count({ length }: readonly TaskObject[]): string {
  return plural(length, 'running task');
}
