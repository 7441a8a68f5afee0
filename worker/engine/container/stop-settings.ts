import type { ContainerEntry } from '../state/container.ts';

const STOP_TIMEOUT_S = 10;

/** `timeout`, in seconds, overrides the container's own; a negative one waits forever. */
export function gracePeriodMs(entry: ContainerEntry, timeout?: number): number {
  const seconds = timeout ?? entry.record.config.StopTimeout ?? STOP_TIMEOUT_S;
  return seconds < 0 ? Number.POSITIVE_INFINITY : seconds * 1000;
}

/** A routed task gets one grace period for its requests, and another after the signal. */
export function longestStopMs(entry: ContainerEntry): number {
  const isRouted = entry.record.taskEndpoints.some(({ service }) => service?.routedPorts);
  return (isRouted ? 2 : 1) * gracePeriodMs(entry);
}

export function stopSignalOf(entry: ContainerEntry): string {
  return entry.record.config.StopSignal || 'SIGTERM';
}
