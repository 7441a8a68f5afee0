import type { EngineApi } from '../../worker/index.ts';
import { hasDiskSpaceFor } from '../machine/disk-space.ts';
import type { KeepImage } from '../node-rpc/protocol.ts';

export function imageKeeper(engine: EngineApi, stateDir: string): KeepImage {
  return async ({ bytes, reference }, signal) => {
    if (!(await hasDiskSpaceFor(stateDir, bytes))) throw new Error('not enough disk space');
    await engine.images.pull(reference, signal ? { signal } : {});
  };
}
