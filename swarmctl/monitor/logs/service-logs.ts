import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import { CliError } from '../../base/cli-error.ts';
import { ignoreNotFound, isNotFound } from '../../client/client.ts';
import type { Context } from '../../output/context.ts';
import { printSleeping } from '../../service/warnings.ts';
import { type LogsFlags, printLogs, requestLogs } from './print-logs.ts';

/** A daemon that knows removed tasks also frames a TTY's output. */
const REMOVED = { tty: false, highestSlot: 1 };

/** Prints the logs of a service or a task, which may have been removed. */
export async function serviceLogs(context: Context, name: string, flags: LogsFlags): Promise<void> {
  const ref = encodeURIComponent(name);
  const service = await context.api.get<ServiceObject>(`/services/${ref}`).catch(ignoreNotFound);
  if (service) {
    printSleeping(context, [service]);
    const { Mode, TaskTemplate } = service.Spec;
    return printLogs(
      context,
      await requestLogs(context, `/services/${service.ID}/logs`, flags),
      flags,
      {
        tty: TaskTemplate.ContainerSpec?.['TTY'] === true,
        highestSlot: Mode?.Replicated?.Replicas ?? 1,
      },
    );
  }
  if (await storedTaskLogs(context, ref, flags)) return;
  // A whole name comes before the prefix of an ID.
  const answer = await requestLogs(context, `/services/${ref}/logs`, flags).catch(
    async (error: unknown) => {
      if (!isNotFound(error)) throw error;
      const task = await requestLogs(context, `/tasks/${ref}/logs`, flags).catch(ignoreNotFound);
      const [, ...hint] = error.message.split('\n');
      if (!task) throw new CliError([`no such task or service: ${name}`, ...hint].join('\n'));
      return task;
    },
  );
  await printLogs(context, answer, flags, REMOVED);
}

/** Resolves with false if there is no such task, and no log of one. */
export async function taskLogs(context: Context, name: string, flags: LogsFlags): Promise<boolean> {
  const ref = encodeURIComponent(name);
  if (await storedTaskLogs(context, ref, flags)) return true;
  const answer = await requestLogs(context, `/tasks/${ref}/logs`, flags).catch(ignoreNotFound);
  if (answer) await printLogs(context, answer, flags, REMOVED);
  return answer !== undefined;
}

async function storedTaskLogs(context: Context, ref: string, flags: LogsFlags): Promise<boolean> {
  const task = await context.api.get<TaskObject>(`/tasks/${ref}`).catch(ignoreNotFound);
  if (!task) return false;
  const { TTY } = (task.Spec.ContainerSpec ?? {}) as { TTY?: boolean };
  const answer = await requestLogs(context, `/tasks/${task.ID}/logs`, flags);
  await printLogs(context, answer, flags, { tty: TTY === true, highestSlot: task.Slot ?? 1 });
  return true;
}
