import type { Api } from '../../bench/support/api.ts';
import { upOurs } from '../../bench/support/ours.ts';
import { upPeer } from '../../bench/support/peer.ts';
import { OURS } from '../../bench/support/programs.ts';

export interface Both {
  readonly engine: Api;
  readonly ours: Api;
  down(): Promise<void>;
}

/** A swarm with one manager of each, and the APIs of the managers. */
export async function startBoth(): Promise<Both> {
  const theirs = await upPeer(1, 1);
  const started = await upOurs(OURS, 1, 1).catch(async (error: unknown) => {
    await theirs.down();
    throw error;
  });
  const engine = theirs.api(theirs.hosts[0] as string);
  // Only the benches need this image, and ours does not have it.
  await engine.send('DELETE', `/images/${theirs.image}`);
  return {
    engine,
    ours: started.api(started.hosts[0] as string),
    async down() {
      await started.down();
      await theirs.down();
    },
  };
}
