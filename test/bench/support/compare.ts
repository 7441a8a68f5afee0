import { alternate, type Round, type Side } from './alternate.ts';
import { upOurs } from './ours.ts';
import { upPeer } from './peer.ts';
import { BASELINE, OURS, WITH_PEERS } from './programs.ts';
import { print } from './report.ts';
import type { SwarmUnderTest } from './swarm.ts';

/** A side that is not a swarm, such as etcd. */
export interface Reference extends Side {
  down(): Promise<void>;
}

export interface Comparison {
  readonly title: string;
  /** Of three hosts; the others are workers. */
  readonly managers: number;
  readonly rounds: number;
  /** Sets up and warms up one swarm, and returns its round. */
  readonly prepare: (swarm: SwarmUnderTest) => Promise<Round>;
  /** The order of the rounds; `alternate` by default. */
  readonly schedule?: typeof alternate;
  /** Why the peer cannot do this here. */
  readonly peerCannot?: string | undefined;
  readonly peerHasRegistry?: boolean;
  readonly references?: readonly (() => Promise<Reference>)[];
}

const HOSTS = 3;

/** Starts ours, the peer, the baseline and the references on this machine, measures and prints them. */
export async function compare(comparison: Comparison): Promise<void> {
  const { title, rounds, prepare, schedule = alternate, references = [] } = comparison;
  const started: { down(): Promise<void> }[] = [];
  const down = () => Promise.all(started.splice(0).map((each) => each.down()));
  const stop = () => void down().finally(() => process.exit(130));
  process.once('SIGINT', stop).once('SIGTERM', stop);
  try {
    const sides: Side[] = [];
    for (const up of swarmsOf(comparison)) {
      const swarm = await up();
      started.push(swarm);
      sides.push({ name: swarm.name, round: await prepare(swarm) });
    }
    for (const up of WITH_PEERS ? references : []) {
      const reference = await up();
      started.push(reference);
      sides.push(reference);
    }
    print(title, await schedule(sides, rounds));
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop);
    await down();
  }
}

function swarmsOf({
  managers,
  peerCannot,
  peerHasRegistry,
}: Comparison): (() => Promise<SwarmUnderTest>)[] {
  const [ours, ...baseline] = (BASELINE ? [OURS, BASELINE] : [OURS]).map(
    (build) => () => upOurs(build, managers, HOSTS - managers),
  );
  if (peerCannot) console.log(peerCannot);
  const withoutPeer = !WITH_PEERS || peerCannot;
  return [
    ours!,
    ...(withoutPeer ? [] : [() => upPeer(managers, HOSTS - managers, peerHasRegistry)]),
    ...baseline,
  ];
}
