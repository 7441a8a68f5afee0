import { isDeepStrictEqual } from 'node:util';
import type { StackServiceStatus } from '../../common/docker/api-stack.ts';
import type { TaskObject } from '../../common/docker/api-types.ts';
import type { Diagnosis } from '../../common/findings.ts';
import { plural } from '../../common/text.ts';
import { filtersQuery } from '../client.ts';
import { type Context, describeError } from '../context.ts';
import { findingLines } from '../output/findings.ts';
import { escapeLine } from '../output/text-output.ts';

export interface Failure {
  readonly service: StackServiceStatus;
  /** The findings of `swarmctl why`, with the task's last log lines. */
  readonly explanation: readonly string[];
  /** The task spec that failed. */
  readonly spec: TaskObject['Spec'] | undefined;
}

const LOG_LINES = 10;

/** Call this at once: a rollback removes the failed task and its logs. Never rejects. */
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
  return { service, explanation, spec: task?.Spec };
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

async function servingLine(context: Context, { service, spec }: Failure): Promise<string> {
  const { ID, Key } = service;
  const query = filtersQuery([`service=${ID}`]);
  const tasks = ID ? await context.api.get<TaskObject[]>('/tasks', query) : [];
  const running = tasks.filter(
    ({ DesiredState, Status }) => DesiredState === 'running' && Status.State === 'running',
  );
  const newest = tasks.toSorted((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt))[0];
  const old = running.filter(({ Spec }) => !isDeepStrictEqual(Spec, spec ?? newest?.Spec));
  if (old.length > 0) return `The previous version of ${Key} still serves, with ${count(old)}.`;
  return running.length > 0
    ? `${Key} has ${count(running)} of this version, and none of a previous one.`
    : `${Key} has no running task.`;
}

function count({ length }: readonly TaskObject[]): string {
  return plural(length, 'running task');
}
