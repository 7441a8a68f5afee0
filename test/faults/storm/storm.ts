import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../../common/base/errors.ts';
import { CONVERGENCE_MS, LAB_NAME, type Lab } from '../../e2e/lab.ts';
import { FAULT_TABLE } from './faults.ts';
import { Hosts } from './hosts.ts';
import { type Inspection, inspect } from './inspection.ts';
import type { Round } from './plan.ts';
import { outsideOf, type Place } from './probes.ts';
import { askAll, watchersOf } from './questions.ts';
import { clearStage, setStage, standaloneNames } from './stage.ts';
import { now, type Outage, Traffic } from './traffic.ts';

export interface StormComponents {
  readonly lab: Lab;
  /** Told of each round as it ends. */
  readonly onRound: (result: RoundResult) => void;
}

/** All times are milliseconds. */
export interface RoundResult {
  readonly round: Round;
  /** Through nodes that were not struck: the longest time in which no new connection was answered. */
  readonly healthy: Outage;
  /** The same, with the times in which some were answered and others not. */
  readonly healthyTrouble: Outage;
  /** Through those that were struck, since the fault was over. */
  readonly struck: Outage;
  /** From the end of the fault until nothing differed any more. */
  readonly wholeAfterMs: number;
  /** What still differed when the patience was at its end; empty when the swarm was whole again. */
  readonly differences: readonly string[];
}

const POLL_MS = 250;
/** So long is only watched before a fault. */
const CALM_MS = 500;
/** Trouble is over when for so long no connection failed. */
const QUIET_MS = 1_000;

/**
 * Round after round of faults under load, until all are done or one leaves a difference. Then everything
 * is removed, and nothing may be left. Resolves with what differed.
 */
export async function runStorm(
  { lab, onRound }: StormComponents,
  rounds: readonly Round[],
): Promise<readonly string[]> {
  const hosts = new Hosts(lab);
  const outside = outsideOf(LAB_NAME);
  const look = () => lookAtAll(hosts, outside);
  let traffic: Traffic | undefined;
  try {
    await setStage(hosts);
    const first = await settle(look);
    if (!first.inspection) return first.differences;
    traffic = new Traffic(watchersOf(hosts, first.inspection));
    for (const round of rounds) {
      const result = await runRound(hosts, traffic, look, round);
      onRound(result);
      if (result.differences.length > 0) return result.differences;
    }
    await clearStage(hosts);
    return (await settle(() => inspect(hosts, () => []))).differences;
  } finally {
    traffic?.stop();
    hosts.close();
  }
}

async function runRound(
  hosts: Hosts,
  traffic: Traffic,
  look: () => Promise<Inspection>,
  round: Round,
): Promise<RoundResult> {
  const { strikes, holdMs } = round;
  await sleep(CALM_MS);
  const began = now();
  await Promise.all(strikes.map((strike) => FAULT_TABLE[strike.kind].strike(hosts, strike)));
  const lasting = strikes.filter(({ kind }) => FAULT_TABLE[kind].mend);
  if (lasting.length > 0) await sleep(holdMs);
  const over = lasting.length > 0 ? now() : began;
  await Promise.all(lasting.map((strike) => FAULT_TABLE[strike.kind].mend?.(hosts, strike)));
  const { inspection, differences } = await settle(look);
  const wholeAfterMs = now() - over;
  if (inspection) traffic.follow(watchersOf(hosts, inspection));
  const struck = strikes.map(({ host }) => host);
  const healthy = hosts.names.filter((host) => !struck.includes(host));
  return {
    round,
    healthy: await traffic.outage({ hosts: healthy, from: began }),
    healthyTrouble: await traffic.outage({ hosts: healthy, from: began, quietMs: QUIET_MS }),
    struck: await traffic.outage({ hosts: struck, from: over, kinds: ['tcp', 'udp'] }),
    wholeAfterMs,
    differences,
  };
}

/** Compares all hosts with the store; only when they are the same it is asked whether they also work. */
async function lookAtAll(hosts: Hosts, outside: Place): Promise<Inspection> {
  const inspection = await inspect(hosts, standaloneNames);
  if (inspection.differences.length > 0) return inspection;
  return { ...inspection, differences: await askAll(hosts, outside, inspection) };
}

/** Looks until nothing differs, or for as long as the patience lasts; then what differed last. */
async function settle(
  look: () => Promise<Inspection>,
): Promise<{ readonly inspection?: Inspection; readonly differences: readonly string[] }> {
  const end = performance.now() + CONVERGENCE_MS;
  for (;;) {
    const inspection = await look().catch((error) => ({ differences: [errorMessage(error)] }));
    if ('swarm' in inspection && inspection.differences.length === 0) {
      return { inspection, differences: [] };
    }
    if (performance.now() >= end) return { differences: inspection.differences };
    await sleep(POLL_MS);
  }
}
