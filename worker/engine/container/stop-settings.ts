import type { ContainerEntry } from './container.ts';

const STOP_TIMEOUT_S = 10;

/** `timeout`, in seconds, overrides the container's own; a negative one waits forever. */
export function gracePeriodMs(entry: ContainerEntry, timeout?: number): number {
  const seconds = timeout ?? entry.record.config.StopTimeout ?? STOP_TIMEOUT_S;
  return seconds < 0 ? Number.POSITIVE_INFINITY : seconds * 1000;
}

export function stopSignalOf(entry: ContainerEntry): string {
  return entry.record.config.StopSignal || 'SIGTERM';
}
