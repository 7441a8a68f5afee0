import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import { EPOCH_MS } from '../world/sim-process.ts';
import { Violation } from '../world/world.ts';
import {
  type App,
  countOf,
  DOWN_DELAY_MS,
  IDLE_MS,
  MAX_REPLICAS,
  RPS_PER_REPLICA,
} from './apps.ts';
import type { Traffic } from './traffic.ts';

/** The error of a leader's wall clock, plus the age of its latest samples. */
const SLACK_MS = 8_000;
/** The autoscaler's tolerance, plus noise. */
const TOLERANCE = 1.2;

function fewestReplicasFor(rps: number): number {
  return Math.min(MAX_REPLICAS, Math.ceil(rps / RPS_PER_REPLICA / TOLERANCE));
}

export function replicasFor(rps: number): number {
  return Math.ceil(rps / RPS_PER_REPLICA);
}

/** Checks each stored replica count against the true load. */
export function watchScaling(cluster: SimCluster, traffic: Traffic, apps: readonly App[]): void {
  cluster.storeOracle.onCommit((_, changes) => {
    for (const change of changes) {
      if (change.kind !== 'service' || change.type !== 'update') continue;
      const app = apps.find(({ name }) => name === change.object.spec?.annotations?.name);
      if (app) checkCount(traffic, app, change.old, change.object);
    }
  });
}

function checkCount(traffic: Traffic, app: App, old: Service, service: Service): void {
  const [from, to] = [countOf(old), countOf(service)];
  const change = `${app.name} went from ${from} to ${to} replicas`;
  if (to < app.min || to > MAX_REPLICAS) throw new Violation(`${change}, beyond min or max`);
  if (to >= from) return;
  // A fault can delay the commit long after the decision.
  const at = decidedAt(service);
  if (at === decidedAt(old)) throw new Violation(`${change} without a decision`);
  const windowMs = to === 0 ? IDLE_MS : DOWN_DELAY_MS;
  const rates = traffic.servedRates(app, at - windowMs + SLACK_MS, at - SLACK_MS);
  const sustained = Math.min(...rates);
  if (to < fewestReplicasFor(sustained))
    throw new Violation(`${change} at ${sustained} requests/s`);
}

function decidedAt({ autoscaleStatus }: Service): number {
  return (autoscaleStatus?.decisions.at(-1)?.at?.getTime() ?? 0) - EPOCH_MS;
}
