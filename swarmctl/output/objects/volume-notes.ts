import type { TaskObject } from '../../../common/api/docker/objects.ts';
import { type TaskReasonName, taskReasonOf } from '../../../common/api/health/task-reason.ts';
import type { Context } from '../context.ts';
import { wrapped } from '../wrap.ts';

const NOTES_SHOWN = 10;
const WANTED = new Set(['ready', 'running', 'complete']);
const WAITS = new Set<TaskReasonName | undefined>(['data-unavailable', 'awaiting-container']);

interface NamedTask {
  readonly task: TaskObject;
  readonly name: string;
}

/** The reason why a task waits for a volume or a container. It ends with commands or names, so it must be shown in full. */
export function volumeWait(task: TaskObject): string | undefined {
  return WANTED.has(task.DesiredState) && WAITS.has(taskReasonOf(task))
    ? task.Status.Err
    : undefined;
}

/** For a progress display, which cuts long lines. */
export function volumeWaitLines(tasks: readonly TaskObject[]): string[] {
  const wait = tasks.map(volumeWait).find(Boolean);
  return wait ? wrapped(wait, '  ') : [];
}

/** For the current tasks that started without their data, or wait for it. */
export function printVolumeNotes(context: Context, tasks: readonly NamedTask[]): void {
  const notes = tasks.flatMap(({ task, name }) => {
    if (!WANTED.has(task.DesiredState)) return [];
    const wait = volumeWait(task);
    const warnings = (task.Warnings ?? []).map((warning) => `WARNING: ${name} ${warning}`);
    return wait ? [`${name}: ${wait}`, ...warnings] : warnings;
  });
  for (const note of notes.slice(0, NOTES_SHOWN)) context.err.write(`${note}\n`);
  if (notes.length > NOTES_SHOWN) context.err.write(`… and ${notes.length - NOTES_SHOWN} more\n`);
}
