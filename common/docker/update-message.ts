/** The end of the status message of an update that tolerated failures and left old tasks running. */
export function keptTasksText(count: number, cause: string): string {
  return `, but kept ${count} old ${count === 1 ? 'task' : 'tasks'} ${cause}`;
}

export function hasKeptTasks(message: string | undefined): boolean {
  return /^\w+ completed, but kept /.test(message ?? '');
}
