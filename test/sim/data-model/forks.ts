/**
 * A promotion or a restore forks a log: the old copy keeps the later writes, and the new one gets others.
 * The driver numbers each fork in the log's first line, so that the oracle sees two datasets.
 */

import type { Copy } from './driver.ts';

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

/** A first line without the numbers of its forks. */
export function rootOf(origin: string): string {
  return origin.replace(/(#\d+)+$/, '');
}

/** Whether `whole` has every write of `part`. Lines are unique, so the last one decides. */
export function contains(whole: Copy, part: Copy): boolean {
  if (part.length > 1) return whole.log[part.length - 1] === part.log.at(-1);
  return rootOf(part.origin) === '' || rootOf(whole.origin) === rootOf(part.origin);
}
