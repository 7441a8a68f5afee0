import { type Random, randomInt } from '../../../common/base/random.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { Traffic } from './traffic.ts';
import { pick } from './users.ts';

const PAUSE_MS = [4_000, 25_000] as const;
const DOWNTIME_MS = [100, 3_000] as const;
/** Up to more than the autoscaler's windows. */
const BLACKOUT_MS = [3_000, 60_000] as const;

/** Faults that cost the leader its samples, and harm no container. */
export function scheduleFailovers(cluster: SimCluster, traffic: Traffic, durationMs: number): void {
  const { world } = cluster;
  const random = world.random();
  const faults = [
    () => crashLeader(cluster, random),
    () =>
      cluster
        .leader()
        ?.consensus?.transferLeadership()
        .catch(() => undefined),
    () => {
      const ms = randomInt(random, ...BLACKOUT_MS);
      for (const worker of cluster.workers) if (random.float() < 0.7) traffic.blackOut(worker, ms);
    },
  ];
  for (
    let at = randomInt(random, ...PAUSE_MS);
    at < durationMs;
    at += randomInt(random, ...PAUSE_MS)
  )
    world.schedule(at, pick<() => unknown>(random, faults));
}

function crashLeader(cluster: SimCluster, random: Random): void {
  const leader = cluster.leader();
  leader?.crash(random.float() < 0.5);
  cluster.world.schedule(randomInt(random, ...DOWNTIME_MS), () => {
    if (!leader?.running) leader?.start();
  });
}
