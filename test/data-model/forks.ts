/**
 * A promotion or a restore forks a log: the old copy keeps the later writes, and the new one gets others.
 * The driver numbers each fork in the log's first line, so that the oracle sees two datasets.
 */

export function forked(log: readonly string[], number: number): readonly string[] {
  const [origin = '', ...rest] = log;
  return [`${origin}#${number}`, ...rest];
}

/** 0 for data that is no fork. Later forks have higher numbers. */
export function forkNumber(origin: string): number {
  return Number(/#(\d+)$/.exec(origin)?.[1] ?? 0);
}

/** Whether `name` is the volume, or keeps what a promotion or a restore replaced. */
export function isCopyOf(name: string, volume: string): boolean {
  return name === volume || name.startsWith(`${volume}.replaced-`);
}
