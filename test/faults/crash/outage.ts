import { type Random, randomInt } from '../../../common/base/random.ts';
import { Ballast } from './ballast.ts';
import type { KillPoints } from './kill-points.ts';

/** A time in the life of a running manager during which its `SmallDisk` is full. */
export interface Outage {
  readonly root: string;
  /** The disk fills before this disk operation, counted from 1 once the manager is up. */
  readonly nth: number;
  readonly ms: number;
}

export function drawOutage(root: string, random: Random): Outage {
  return { root, nth: randomInt(random, 1, 20), ms: randomInt(random, 50, 1_500) };
}

/** Also ends the outage in which the last life was killed. */
export function scheduleOutage(points: KillPoints, { root, nth, ms }: Outage): void {
  const ballast = new Ballast(root);
  const freeLater = (): void => void setTimeout(() => ballast.free(), ms);
  if (ballast.isPresent) {
    freeLater();
    return;
  }
  let count = 0;
  points.onBegin = () => {
    if (++count !== nth) return;
    ballast.takeBlocks();
    freeLater();
  };
}
