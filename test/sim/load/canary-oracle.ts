import type { ReadTx, StoreChange } from '../../../manager/store/types.ts';
import {
  type CanaryStatus,
  CanaryStatus_Phase as Phase,
  CanaryComparison_Verdict as Verdict,
} from '../../../proto/gen/swarm/canary.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import { Violation } from '../world/world.ts';
import { type App, behaviorOf, INTERVAL_MS, imageOf, serviceOf } from './apps.ts';
import type { Traffic } from './traffic.ts';

const POLL_MS = 100;
/** Allows for clock drift and polling. */
const MIN_OBSERVED_MS = 0.95 * INTERVAL_MS;
/** From this rate on, every bad release must be noticed. */
const MEASURABLE_RPS = 60;

/** Checks each commit against the true behavior of the images. */
export class CanaryOracle {
  readonly #cluster: SimCluster;
  readonly #traffic: Traffic;
  readonly #apps: readonly App[];
  /** By Raft term. */
  readonly #leaderships = new Map<number, { from: number; to: number }>();
  readonly #measuringSince = new Map<App, number>();
  /** A bad release got through for a valid reason, so the stable version may be bad. */
  readonly #tainted = new Set<App>();
  /** The IDs of the canaries that a user asked to promote. */
  readonly promotions = new Set<string>();
  /** Faults that kill containers can make a good release fail. */
  mayFailGoodReleases = false;

  constructor(cluster: SimCluster, traffic: Traffic, apps: readonly App[]) {
    this.#cluster = cluster;
    this.#traffic = traffic;
    this.#apps = apps;
    cluster.storeOracle.onCommit((tx, changes) => this.#check(tx, changes));
    this.#pollLeaders();
  }

  isTainted(app: App): boolean {
    return this.#tainted.has(app);
  }

  #pollLeaders(): void {
    const { world, managers } = this.#cluster;
    for (const { running, consensus } of managers) {
      if (!running || !consensus?.isLeader) continue;
      const { term } = consensus.stats();
      this.#leaderships.set(term, {
        from: this.#leaderships.get(term)?.from ?? world.time,
        to: world.time,
      });
    }
    world.schedule(POLL_MS, () => this.#pollLeaders());
  }

  #check(tx: ReadTx, changes: readonly StoreChange[]): void {
    for (const app of this.#apps) {
      const id = serviceOf(tx, app)?.id;
      for (const change of changes) {
        if (change.kind === 'task' && change.object.serviceId === id)
          this.#checkTask(app, change.object);
        if (change.kind === 'service' && change.type === 'update' && change.object.id === id)
          this.#checkService(app, change.old, change.object);
      }
    }
  }

  #checkTask(app: App, { id, spec, canary, desiredState }: Task): void {
    if (canary || desiredState > TaskState.RUNNING || this.#tainted.has(app)) return;
    if (behaviorOf(imageOf(spec)) !== 'good')
      throw new Violation(`${app.name} runs ${imageOf(spec)} unmarked in task ${id}`);
  }

  #checkService(app: App, old: Service, { canaryStatus: canary, spec }: Service): void {
    const before = old.canaryStatus?.id === canary?.id ? old.canaryStatus : undefined;
    if (!canary || (before?.phase === canary.phase && before.step === canary.step)) return;
    const isBad = behaviorOf(imageOf((before ? old.spec : spec)?.task)) !== 'good';
    if (canary.phase === Phase.MEASURING) this.#measuringSince.set(app, this.#cluster.world.time);
    if (canary.phase === Phase.SKIPPED && isBad) this.#tainted.add(app);
    if (canary.phase === Phase.FAILED && !isBad && !this.mayFailGoodReleases)
      throw new Violation(`a good release of ${app.name} failed: ${canary.message}`);
    if (canary.phase === Phase.PROMOTED && this.promotions.has(canary.id)) return;
    const hasPassedAll = [Phase.AWAITING_PROMOTION, Phase.PROMOTED].includes(canary.phase);
    if (hasPassedAll) assertAllPassed(app, canary);
    if (hasPassedAll || canary.step > (before?.step ?? 0)) this.#checkPass(app, before, isBad);
  }

  #checkPass(app: App, before: CanaryStatus | undefined, isBad: boolean): void {
    const since = this.#measuringSince.get(app) ?? Infinity;
    const observedMs = Math.max(
      ...[...this.#leaderships.values()].map(({ from, to }) => to - Math.max(from, since)),
    );
    if (before?.phase !== Phase.MEASURING || observedMs < MIN_OBSERVED_MS)
      throw new Violation(
        `${app.name} passed a step that one leader observed for ${Math.round(observedMs)} ms`,
      );
    const rps = Math.min(...this.#traffic.servedRates(app, since, Infinity));
    if (isBad && rps < MEASURABLE_RPS) this.#tainted.add(app);
  }
}

function assertAllPassed({ name, steps, isManual }: App, { phase, results }: CanaryStatus): void {
  if (isManual && phase === Phase.PROMOTED) throw new Violation(`${name} did not wait for a user`);
  const passed = results
    .filter(({ verdict }) => verdict === Verdict.PASSED || verdict === Verdict.PASSED_BY_HEALTH)
    .map(({ share }) => share)
    .join('/');
  if (passed !== steps)
    throw new Violation(`${name} passed only the steps "${passed}" of ${steps}`);
}
