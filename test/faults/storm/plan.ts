import { type Random, randomInt, shuffled } from '../../../common/base/random.ts';

/** What each does is told in faults.ts, in the order of this list, and by `npm run check -- storm --help`. */
export const FAULTS = [
  'reboot',
  'power-cut',
  'freeze',
  'partition',
  'mute',
  'deaf',
  'daemon',
  'containerd',
  'shim',
  'container',
  'ruleset',
  'policy',
  'forwarding-entry',
  'neighbour',
  'route',
  'link',
  'disk-full',
  'clock',
] as const;
export type FaultKind = (typeof FAULTS)[number];

export interface Strike {
  readonly kind: FaultKind;
  readonly host: string;
  /** The seed for what there is to choose on the host: which container, which device. */
  readonly seed: number;
}

export interface Round {
  /** One, or two on different hosts. */
  readonly strikes: readonly Strike[];
  /** How long faults last that do not end by themselves, milliseconds. */
  readonly holdMs: number;
}

export interface PlanInit {
  readonly hosts: readonly string[];
  readonly rounds: number;
  /** A single one never comes twice in a round. */
  readonly faults?: readonly FaultKind[];
}

const PAIR_SHARE = 0.25;
/**
 * A node that is away for the shorter ones is taken for alive by the managers. For the longer ones
 * its tasks run elsewhere when it returns.
 */
const HOLDS_MS = [
  [1_000, 6_000],
  [20_000, 25_000],
] as const;

/** The rounds that a seed stands for. As many rounds as there are faults have each of them. */
export function planRounds(random: Random, { hosts, rounds, faults = FAULTS }: PlanInit): Round[] {
  let bag: FaultKind[] = [];
  const nextKind = (): FaultKind => {
    if (bag.length === 0) bag = shuffled(random, faults);
    return bag.pop()!;
  };
  return Array.from({ length: rounds }, () => {
    const isPair = faults.length > 1 && random.float() < PAIR_SHARE;
    const victims = shuffled(random, hosts).slice(0, isPair ? 2 : 1);
    const strikes = victims.map((host) => ({
      kind: nextKind(),
      host,
      seed: randomInt(random, 1, 1e9),
    }));
    const [low, high] = HOLDS_MS[randomInt(random, 0, HOLDS_MS.length - 1)]!;
    return { strikes, holdMs: randomInt(random, low, high) };
  });
}
