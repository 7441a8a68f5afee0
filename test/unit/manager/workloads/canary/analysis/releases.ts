import { type Random, randomInt } from '../../../../../../common/base/random.ts';
import {
  type CanaryComparison,
  CanaryComparison_Verdict as Verdict,
} from '../../../../../../proto/gen/swarm/canary.ts';
import { seededRandom } from '../../../../../support/seeded-random.ts';
import { exponential, type Request, runStep, STEP, type Traffic } from './traffic-model.ts';

export interface Release {
  readonly errorRate: number;
  readonly slowdown: number;
  readonly steps: readonly number[];
}

export const GOOD: Release = { errorRate: 0, slowdown: 1, steps: [10, 25, 50] };
export const FAILING: Release = { errorRate: 0.2, slowdown: 1, steps: [10] };
export const SLOW: Release = { errorRate: 0, slowdown: 5, steps: [10] };

interface Incident {
  readonly fromMs: number;
  readonly toMs: number;
  readonly affects: (request: Request) => boolean;
  readonly errorRate: number;
  readonly slowdown: number;
}

/** The last comparison of each of `runs` releases, every one in an environment of its own. */
export function runReleases(release: Release, rps: number, runs: number): CanaryComparison[] {
  const random = seededRandom(rps + 10_000 * Number(process.env.SWARM_TEST_SEED ?? 1));
  return Array.from({ length: runs }, () => {
    const traffic = drawTraffic(random, release, rps);
    let previous: CanaryComparison | undefined;
    for (const [step, share] of release.steps.entries()) {
      const respond = ({ atMs, node, isCanary }: Request) =>
        traffic.respond({ atMs: atMs + step * STEP.intervalMs, node, isCanary });
      previous = runStep(random, { ...traffic, respond }, { share, previous });
      if (isFailed(previous)) break;
    }
    return previous!;
  });
}

export function isFailed({ verdict }: CanaryComparison): boolean {
  return verdict === Verdict.FAILED;
}

function drawTraffic(random: Random, release: Release, rps: number): Traffic {
  const nodes = pick(random, [1, 3, 5]);
  const backgroundErrors = pick(random, [0, 0.001, 0.01, 0.05]);
  const medianMs = pick(random, [3, 20, 200]);
  const tailIndex = pick(random, [2, 3, 6]);
  const nodeSlowdown = pick(random, [1, 1, 1.5]);
  const warmUpMs = randomInt(random, 0, 8000);
  const incidents = drawIncidents(random, release.steps.length * STEP.intervalMs);
  const respond = (request: Request) => {
    // Log-logistic, so the tail is a power law.
    let ms = medianMs * (1 / (1 - random.float()) - 1) ** (1 / tailIndex);
    let success = 1 - backgroundErrors;
    if (request.isCanary) {
      ms *= release.slowdown * nodeSlowdown * (request.atMs < warmUpMs ? 10 : 1);
      success *= 1 - release.errorRate;
    }
    for (const { fromMs, toMs, affects, errorRate, slowdown } of incidents) {
      if (request.atMs < fromMs || request.atMs >= toMs || !affects(request)) continue;
      ms *= slowdown;
      success *= 1 - errorRate;
    }
    return { ms, isError: random.float() >= success };
  };
  return { rps, nodes, respond };
}

const INCIDENTS = [
  // Error bursts, outages of a shared database, and a broken entry node.
  { everyMs: 30_000, maxMs: 2000, errorRate: 0.3, slowdown: 3, affects: () => true },
  { everyMs: 300_000, maxMs: 20_000, errorRate: 1, slowdown: 20, affects: () => true },
  {
    everyMs: 600_000,
    maxMs: 20_000,
    errorRate: 0.9,
    slowdown: 1,
    affects: ({ node }: Request) => node === 0,
  },
  // GC pauses and network blips of the new task alone.
  {
    everyMs: 60_000,
    maxMs: 500,
    errorRate: 0,
    slowdown: 30,
    affects: ({ isCanary }: Request) => isCanary,
  },
  {
    everyMs: 600_000,
    maxMs: 500,
    errorRate: 1,
    slowdown: 1,
    affects: ({ isCanary }: Request) => isCanary,
  },
];

function drawIncidents(random: Random, durationMs: number): Incident[] {
  const incidents: Incident[] = [];
  for (const { everyMs, maxMs, errorRate, slowdown, affects } of INCIDENTS) {
    for (
      let fromMs = exponential(random, everyMs);
      fromMs < durationMs;
      fromMs += exponential(random, everyMs)
    ) {
      incidents.push({
        fromMs,
        toMs: fromMs + random.float() * maxMs,
        errorRate,
        slowdown,
        affects,
      });
    }
  }
  return incidents;
}

function pick(random: Random, values: readonly number[]): number {
  return values[randomInt(random, 0, values.length - 1)]!;
}
