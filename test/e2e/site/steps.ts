import { type Random, randomInt, shuffled } from '../../../common/base/random.ts';
import { changed, FIRST_SITE, type Settings, type Site, TIERS, type Tier } from './tiers.ts';

export interface Deploy {
  readonly title: string;
  readonly site: Site;
  readonly isGood: boolean;
  /** The deploy has `--rollback-on-failure`, and must leave this site if it fails. */
  readonly fallback?: Site;
}

interface Change {
  readonly title: string;
  readonly tier: Tier;
  /** Absent from a good change. */
  readonly fault?: Settings;
  /** A good change of the same tier that is deployed first. */
  readonly given?: Settings;
}

export const CHANGES: readonly Change[] = [
  { title: 'a good release', tier: 'proxy' },
  { title: 'answers 500', tier: 'proxy', fault: { nginx: 'return 500;' } },
  { title: 'calls the wrong port', tier: 'proxy', fault: { upstreamPort: 8001 } },
  { title: 'a good release', tier: 'app' },
  { title: 'answers 500', tier: 'app', fault: { app: { STATUS: 500 } } },
  { title: 'answers 404', tier: 'app', fault: { app: { STATUS: 404 } } },
  { title: 'listens on the wrong port', tier: 'app', fault: { app: { PORT: 8001 } } },
  { title: 'hangs', tier: 'app', fault: { app: { RESPONSE_DELAY_S: 600 } } },
  { title: 'has the wrong password', tier: 'app', fault: { app: { PASSWORD: 'wrong' } } },
  {
    title: 'answers 500, while the proxy keeps its connections to a task that is slow to stop',
    tier: 'app',
    given: { app: { STOP_DELAY_S: 10 } },
    fault: { app: { STATUS: 500 } },
  },
  { title: 'restarts, and the application answers 500 for some seconds', tier: 'db' },
  { title: 'listens on loopback', tier: 'db', fault: { postgres: 'listen_addresses=127.0.0.1' } },
  { title: 'is pruned', tier: 'db', fault: { isDbRemoved: true } },
];

/** What the user does about a bad change. All but the rollback end with the repair. */
const REACTIONS = ['repair', 'repeat', 'change another tier', 'roll back'] as const;
type Reaction = (typeof REACTIONS)[number];

/** Deals `steps` changes to `stacks` stacks, and returns the deploys of each. Every step leaves a site that works. */
export function drawDeploys(random: Random, steps: number, stacks: number): Deploy[][] {
  const changes = withoutReplacement(random, CHANGES);
  const reactions = withoutReplacement(random, REACTIONS);
  const histories = Array.from({ length: stacks }, (): Deploy[] => []);
  for (let step = 0; step < steps; step++) {
    const history = histories[step % stacks] as Deploy[];
    const last = history.at(-1);
    const site = (last?.isGood ? last.site : last?.fallback) ?? FIRST_SITE;
    history.push(...deploysOf(random, site, changes.next().value, reactions.next().value));
  }
  return histories;
}

function deploysOf(random: Random, site: Site, change: Change, reaction: Reaction): Deploy[] {
  const { given, ...rest } = change;
  const { tier, fault } = change;
  if (given) {
    const first = {
      title: `${tier}: a good release`,
      site: changed(site, tier, given),
      isGood: true,
    };
    return [first, ...deploysOf(random, first.site, rest, reaction)];
  }
  // Only the application has settings that work, and its next release drops them.
  const good = changed(site, tier, tier === 'app' ? { app: {} } : {});
  const deploy = { title: `${tier}: ${change.title}`, site: { ...good, ...fault }, isGood: !fault };
  if (reaction === 'roll back')
    return [{ ...deploy, title: `${deploy.title}, with --rollback-on-failure`, fallback: site }];
  if (!fault) return [deploy];

  const repair = { title: `${tier}: the repair`, site: changed(good, tier), isGood: true };
  if (reaction === 'repair') return [deploy, repair];
  if (reaction === 'repeat') return [deploy, { ...deploy, title: 'the same again' }, repair];
  const other = TIERS.filter((each) => each !== tier)[randomInt(random, 0, 1)] as Tier;
  return [
    deploy,
    {
      ...deploy,
      title: `${other}: a release that repairs nothing`,
      site: changed(deploy.site, other),
    },
    { ...repair, site: changed(repair.site, other) },
  ];
}

/** Draws every item once before it repeats any. */
function* withoutReplacement<T>(random: Random, items: readonly T[]): Generator<T, never> {
  for (;;) yield* shuffled(random, items);
}
