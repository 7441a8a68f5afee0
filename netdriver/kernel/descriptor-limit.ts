import { readFileSync } from 'node:fs';
import { ENGINE_LIMITS } from '../../common/limits/engine.ts';

/**
 * The highest file descriptor that may hold a published port. The rest stay free for Raft, the API and
 * containerd. Linux hands out the lowest free descriptor, so its number is a count of those in use.
 */
export function lastPortDescriptor(limits = readFileSync('/proc/self/limits', 'utf8')): number {
  const [, soft = 'Infinity'] = /^Max open files +(\d+)/m.exec(limits) ?? [];
  return Math.floor((Number(soft) * ENGINE_LIMITS.portDescriptors.max) / 100);
}
