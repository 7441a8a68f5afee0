import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { rolloutOf } from '../releases/facts.ts';

/**
 * The order in which the tasks and updates of one service came. The wall clock cannot tell it: it is set
 * back now and then, and each leader has its own. So they have the time of a hybrid logical clock (Kulkarni
 * et al., 2014): milliseconds since the epoch, but always more than all before. What an earlier release
 * wrote has its wall clock time alone.
 */
export function nextLogicalTime(service: Service, tasks: readonly Task[], now: number): number {
  const last = tasks.reduce((most, task) => Math.max(most, taskTime(task)), updateTime(service));
  return Math.max(Math.floor(now), last + 1);
}

/** The logical time at which it was made. */
export function taskTime({ logicalTime, meta }: Task): number {
  return logicalTime ?? meta?.createdAt?.getTime() ?? 0;
}

/** The logical time at which its last update or rollback began; 0 without one. */
export function updateTime(service: Service): number {
  return rolloutOf(service)?.logicalTime ?? 0;
}
