import { statfs } from 'node:fs/promises';
import type { EngineApi } from '../../worker/index.ts';
import type { KeepImage } from '../node-rpc/protocol.ts';

/** Share of a file system kept free when storing data for other nodes. */
const FREE_SHARE = 1 / 10;

export function imageKeeper(engine: EngineApi, stateDir: string): KeepImage {
  return async ({ bytes, reference }, signal) => {
    if (!(await hasDiskSpaceFor(stateDir, bytes))) throw new Error('not enough disk space');
    await engine.images.pull(reference, signal ? { signal } : {});
  };
}

/** Whether the file system of `dir` would keep `FREE_SHARE` free after storing `bytes` more. */
async function hasDiskSpaceFor(dir: string, bytes: number): Promise<boolean> {
  const { bavail, blocks, bsize } = await statfs(dir);
  return bavail * bsize - bytes >= blocks * bsize * FREE_SHARE;
}
