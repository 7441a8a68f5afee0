// Facts of an update's status. Releases before 0.4.0 have them only in the message, whose texts are frozen.

interface StoredStatus {
  readonly message: string;
  readonly failedTaskId?: string | undefined;
  readonly rollbackObstacle?: string | undefined;
}

/** The end of the status message of an update that tolerated failures and left old tasks running. */
export function keptTasksText(count: number, cause: string): string {
  return `, but kept ${count} old ${count === 1 ? 'task' : 'tasks'} ${cause}`;
}

export function hasKeptTasks(
  status: { readonly KeptTasks?: number; readonly Message?: string } | undefined,
): boolean {
  return Boolean(status?.KeptTasks) || /^\w+ completed, but kept /.test(status?.Message ?? '');
}

export function failedTaskIdOf(status: StoredStatus | undefined): string | undefined {
  return (
    status?.failedTaskId ?? /(?:termination of|because) task (\w+)/.exec(status?.message ?? '')?.[1]
  );
}

export function rollbackObstacleOf(status: StoredStatus | undefined): string | undefined {
  return (
    status?.rollbackObstacle ??
    /; ((?:there is no|the) previous spec.*)$/.exec(status?.message ?? '')?.[1]
  );
}

export function isCanaryWaiting(status: {
  readonly Waiting?: boolean;
  readonly Message: string;
}): boolean {
  return status.Waiting ?? status.Message.startsWith('waiting');
}
