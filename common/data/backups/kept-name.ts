import { createHash } from 'node:crypto';
import { ENGINE_LIMITS } from '../../limits/engine.ts';

/**
 * The volume that keeps what a restore or a promotion replaces, the same for each attempt of the job.
 * It keeps the stack's prefix, and never looks like a slot volume, which no deployer may mount.
 */
export function keptName(volume: string, jobId: string): string {
  const hash = createHash('sha256').update(`${jobId}/${volume}`).digest('hex');
  const suffix = `.replaced-${hash.slice(0, 6)}`;
  return volume.slice(0, ENGINE_LIMITS.pathComponent.max - suffix.length) + suffix;
}
