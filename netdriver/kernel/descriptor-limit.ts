import { readFileSync } from 'node:fs';
import { ENGINE_LIMITS } from '../../common/limits/engine.ts';

/**
 * The highest file descriptor that may hold a published port. The rest stay free for Raft, the API and
 * containerd. Linux hands out the lowest free descriptor, so its number is a count of those in use.
 */
export function lastPortDescriptor(limits?: string): number {
  return Math.floor((openFileLimit(limits) * ENGINE_LIMITS.portDescriptors.max) / 100);
}

/** The soft RLIMIT_NOFILE, which child processes inherit. */
export function openFileLimit(limits = readFileSync('/proc/self/limits', 'utf8')): number {
  const [, soft = 'Infinity'] = /^Max open files +(\d+)/m.exec(limits) ?? [];
  return Number(soft);
}
