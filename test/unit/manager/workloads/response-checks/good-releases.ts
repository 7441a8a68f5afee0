import { seededRandom } from '../../../../support/seeded-random.ts';
import { Site } from './site.ts';

const RATES = [0, 1, 3, 10, 30, 100];
const OUTAGE_MAX_MS = 120_000;

export interface Shape {
  readonly replicas: number;
  readonly startsFirst: boolean;
}

/**
 * Updates a service to a release that is as good as the old one. Both fail up to 5 % of their requests, and
 * all that need the database while that is down. Resolves with the failure, or '' if the update completed.
 */
export async function runGoodRelease(
  seed: number,
  { replicas, startsFirst }: Shape,
): Promise<string> {
  const random = seededRandom(seed + 100_000 * Number(process.env['SWARM_TEST_SEED'] ?? 1));
  const pick = <T>(from: readonly T[]) => from[Math.floor(random.float() * from.length)] as T;
  const update = { order: Number(startsFirst), parallelism: 1 };
  const site = await Site.start({ replicas, spec: { update } }, seed);
  const { clock } = site.plane;
  const [background, isRootStatic] = [pick([0, 0.001, 0.01, 0.05]), pick([true, false])];
  const leadMs = 8_000 + 2_000 * random.float();
  // From just before the update until its end.
  const downAt = clock.monotonic() + leadMs - 1_000 + random.float() * (6_000 + 1_000 * replicas);
  const upAt = downAt + random.float() * OUTAGE_MAX_MS;
  site.rps = pick(RATES);
  site.paths = pick([
    ['/', '/api'],
    ['/', '/api', '/wp-login.php'],
  ]);
  site.app = ({ path }) => {
    if (path.endsWith('.php')) return 404;
    const isDown = clock.monotonic() >= downAt && clock.monotonic() < upAt;
    return (isDown && !(isRootStatic && path === '/')) || random.float() < background ? 500 : 200;
  };
  await site.plane.run(leadMs);
  const state = await site.update();
  await site.plane.stop();
  return state === 'COMPLETED'
    ? ''
    : `seed ${seed}, ${site.rps}/s: ${site.service.updateStatus?.message}`;
}

export async function failedGoodReleases(runs: number, shape: Shape): Promise<string[]> {
  const failures: string[] = [];
  for (let seed = 1; seed <= runs; seed++) failures.push(await runGoodRelease(seed, shape));
  return failures.filter(Boolean);
}
