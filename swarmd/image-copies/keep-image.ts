import type { Engine } from '../../worker/index.ts';
import type { KeepImage } from '../node-rpc/protocol.ts';

/** Share of a file system kept free when storing data for other nodes. */
const FREE_SHARE = 1 / 10;

export function imageKeeper(engine: Engine, stateDir: string): KeepImage {
  return async ({ bytes, reference }, signal) => {
    await engine.reclaimer.require(
      ({ bavail, blocks, bsize }) => {
        if (bavail * bsize - bytes < blocks * bsize * FREE_SHARE)
          throw new Error('not enough disk space');
      },
      { dir: stateDir },
    );
    await engine.images.pull(reference, signal ? { signal } : {});
  };
}
