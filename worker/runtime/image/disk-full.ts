import { errorMessage, SwarmError } from '../../../common/errors.ts';

/** Whether a disk is full: nothing gets better by another try. */
export function isDiskFull(error: unknown): boolean {
  return /no space left on device|disk quota exceeded/i.test(errorMessage(error));
}

/** What containerd says of it names a file of its own, and not what to do. */
export function explainDiskFull(image: string, error: unknown): unknown {
  if (!isDiskFull(error)) return error;
  const message = `no disk space left on this node for ${image}: free up space, for example with "image prune -a"`;
  return new SwarmError('SWM_RESOURCE_EXHAUSTED', message, { cause: error });
}
