import { type Random, randomInt } from '../../../common/base/random.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import {
  BAD,
  CLOSED_PORT,
  GOOD,
  type Nature,
  OPEN_PORTS,
  type Operation,
  type Release,
  type Scenario,
  type Setup,
  type Step,
  WRONG_PROTOCOL,
} from './steps.ts';

const STEPS = 10;
const NATURES: readonly Nature[] = [
  ...GOOD,
  ...BAD,
  'good',
  'good',
  'good',
  'error',
  'error',
  'api',
];
const DELAYS_MS = [0, 200, 700, 1_500, 3_000, 5_000];

export function drawScenario(seed: number): Scenario {
  const random = seededRandom(seed);
  const setup = drawSetup(random);
  const raceChance = pick(random, [0, 0.2, 0.6]);
  const steps: Step[] = [];
  while (steps.length < STEPS) {
    for (const operation of drawEpisode(random, setup, steps.length + 1)) {
      const delayMs = random.float() < raceChance ? pick(random, DELAYS_MS) : undefined;
      steps.push({ ...operation, delayMs });
      if (delayMs !== undefined && random.float() < 0.2) steps.push({ kind: 'failover' });
    }
  }
  return { seed, setup, steps };
}

function drawSetup(random: Random): Setup {
  const hasVolume = random.float() < 0.15;
  const sleeps = random.float() < 0.15;
  const hasCanary = !hasVolume && random.float() < 0.25;
  return {
    image: random.float() < 0.2 ? 'api:0' : 'good:0',
    replicas: hasVolume || sleeps ? 1 : pick(random, [1, 1, 2, 2, 3]),
    order: hasVolume ? 'stop-first' : pick(random, ['start-first', 'stop-first']),
    parallelism: pick(random, [1, 1, 2, 0]),
    failureAction: pick(random, ['pause', 'pause', 'pause', 'rollback', 'rollback', 'continue']),
    canary: hasCanary ? pick(random, ['automatic', 'automatic', 'manual']) : undefined,
    hasVolume,
    hasVisitors: random.float() < 0.3,
    sleeps,
  };
}

/** One operation, or a pair with perhaps a write between them. `tag` makes a new image unique. */
function drawEpisode(random: Random, setup: Setup, tag: number): Operation[] {
  const write = drawWrite(random, tag);
  const between = random.float() < 0.5 ? [write] : [];
  const revision = random.float() < 0.3 ? randomInt(random, 1, 3) : undefined;
  const replicas = setup.hasVolume ? 1 : randomInt(random, 1, 3);
  const weighted: [weight: number, ...episode: Operation[]][] = [
    [16, write],
    [4, { kind: 'rollback', restoresRelease: random.float() < 0.3 }],
    [3, { kind: 'stack-rollback', revision }],
    [setup.sleeps ? 0 : 3, { kind: 'scale', replicas }],
    [setup.sleeps ? 0 : 1, { kind: 'scale', replicas: 0 }, ...between, { kind: 'scale', replicas }],
    [setup.sleeps ? 5 : 0, { kind: 'sleep' }, ...between, { kind: 'wake' }],
    [1, { kind: 'stop' }, ...between, { kind: 'start' }],
    [2, { kind: 'label' }],
    [2, { kind: 'failure-action', action: pick(random, ['pause', 'rollback', 'rollback']) }],
    [2, { kind: 'restart' }],
    [setup.canary ? 3 : 0, { kind: 'promote' }],
    [1, { kind: 'handover', image: `${pick(random, ['good', 'error'])}:${tag}` }],
    [1, { kind: 'reap' }],
    [1, { kind: 'failover' }],
  ];
  return pick(
    random,
    weighted.flatMap(([weight, ...episode]) => Array.from({ length: weight }, () => episode)),
  );
}

function drawWrite(random: Random, tag: number): Operation {
  const image = `${pick(random, NATURES)}:${tag}` as const;
  const port = pick(random, [...OPEN_PORTS, CLOSED_PORT]);
  const protocol = pick<Release['protocol']>(random, ['http', 'h2c', WRONG_PROTOCOL]);
  const published = 8_000 + tag;
  const others: Partial<Release>[] = [
    {},
    {},
    { image, published },
    { image, published },
    { image, port: 80, protocol: 'http' },
    { image, protocol },
    { published },
    { port },
    { protocol },
  ];
  const change = random.float() < 0.5 ? { image } : pick(random, others);
  const skipsCheck = random.float() < 0.07;
  return random.float() < 0.55
    ? { kind: 'update', ...change, skipsCheck, forces: random.float() < 0.1 }
    : { kind: 'deploy', ...change, skipsCheck, rollsBackOnFailure: random.float() < 0.4 };
}

function pick<const T>(random: Random, items: readonly T[]): T {
  return items[randomInt(random, 0, items.length - 1)] as T;
}
