import { type Random, randomInt } from '../../../common/base/random.ts';
import { patchRouteConfig } from '../../../manager/model/routes/config.ts';
import { findStack, isUnderWay } from '../../../manager/model/specs/stack-content.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import { CanaryStatus_Phase as Phase } from '../../../proto/gen/swarm/canary.ts';
import { RouteConfigSpec } from '../../../proto/gen/swarm/routes.ts';
import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import {
  TaskState,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../proto/gen/swarm/types.ts';
import { missingFrom } from '../checks/convergence.ts';
import { Faults } from '../cluster/faults.ts';
import { SimCluster } from '../cluster/sim-cluster.ts';
import { outcomeOf, type RunInit, type RunResult } from '../run.ts';
import { Trace } from '../world/trace.ts';
import { Violation, World } from '../world/world.ts';
import { type App, countOf, imageOf, isInStack, MAX_REPLICAS, serviceOf, TARGETS } from './apps.ts';
import { CanaryOracle } from './canary-oracle.ts';
import { scheduleFailovers } from './failovers.ts';
import { replicasFor, watchScaling } from './scale-oracle.ts';
import { describeService, traceReleases } from './trace-releases.ts';
import { Traffic } from './traffic.ts';
import { pick, RATES, Users } from './users.ts';

const PAUSE_MS = [200, 5_000] as const;
const PHASE_MS = 25_000;
const CONVERGENCE_MS = 400_000;
const SETTLING_MS = 12_000;
const QUIET_MS = 20_000;
/** Longer than the autoscaler's windows. */
const BLACKOUT_MS = 50_000;
const WAKE_MS = 2_000;

/** Canaries, autoscaling, drains and rollbacks together, under modelled load and faults. */
export async function runLoadSimulation({ seed, print }: RunInit): Promise<RunResult> {
  const trace = new Trace(print);
  const world = new World({ trace }, { seed });
  const run = new LoadRun(world);
  const failure = await outcomeOf(world, run.run());
  const { entries, elections } = run.cluster.raftOracle;
  const counts = { events: world.events, entries, elections, operations: run.users.operations };
  return { seed, hash: trace.hash, virtualMs: world.time, ...counts, failure };
}

class LoadRun {
  readonly cluster: SimCluster;
  readonly users: Users;
  readonly #world: World;
  readonly #random: Random;
  readonly #apps: readonly App[];
  readonly #traffic: Traffic;
  readonly #oracle: CanaryOracle;
  readonly #faults: Faults;

  constructor(world: World) {
    const random = world.random();
    const managers = pick(random, [1, 3]);
    const tickMs = managers > 1 ? 200 : 500;
    const cluster = new SimCluster(
      { world },
      { managers, workers: 3, drift: 0.002, tickMs, trustsRaft: true },
    );
    traceReleases(cluster);
    this.cluster = cluster;
    this.#world = world;
    this.#random = random;
    this.#apps = ['shop', 'app_web'].map((name) => drawApp(random, name));
    this.#traffic = new Traffic(cluster, this.#apps);
    this.#oracle = new CanaryOracle(cluster, this.#traffic, this.#apps);
    this.#faults = new Faults({ world, cluster }, { choice: 'drawn' });
    this.users = new Users(cluster, this.#oracle);
    watchScaling(cluster, this.#traffic, this.#apps);
  }

  async run(): Promise<void> {
    await this.#deploy();
    await (this.#random.float() < 0.35 ? this.#actAmidAllFaults() : this.#actAmidFailovers());
    await this.#converge();
    await this.#stayQuiet();
    await this.#wake();
    if (this.#random.float() < 0.3) await this.#loseAllSamples();
  }

  async #deploy(): Promise<void> {
    await this.cluster.boot();
    // Simulated managers run no agent.
    const spec = RouteConfigSpec.fromPartial({ constraints: ['node.role==worker'] });
    this.cluster
      .leader()!
      .life!.store.update((tx) => patchRouteConfig(tx, { spec }))
      .catch((error) => this.#world.fail(error));
    await this.#world.run(2_000);
    for (const app of this.#apps) {
      this.#world.log('user', 'app', JSON.stringify(app));
      this.users.release(app, 'good');
    }
    await this.#world.run(4_000);
    for (const app of this.#apps) this.users.setLoad(app, pick(this.#random, RATES));
  }

  async #actAmidFailovers(): Promise<void> {
    this.#traffic.onUnserved = (app) => {
      if (!this.#oracle.isTainted(app))
        throw new Violation(`a request to ${app.name} found no task`);
    };
    scheduleFailovers(this.cluster, this.#traffic, 4 * PHASE_MS);
    await this.#act(4 * PHASE_MS);
  }

  async #actAmidAllFaults(): Promise<void> {
    await this.#act(PHASE_MS);
    this.#oracle.mayFailGoodReleases = true;
    this.#faults.start();
    await this.#act(PHASE_MS);
    this.#faults.heal();
    await this.#act(PHASE_MS);
  }

  async #act(durationMs: number): Promise<void> {
    for (const end = this.#world.time + durationMs; this.#world.time < end; ) {
      this.users.act(pick(this.#random, this.#apps));
      await this.#world.run(randomInt(this.#random, ...PAUSE_MS));
    }
  }

  async #converge(): Promise<void> {
    let missing = '';
    let missedAt = this.#world.time;
    const isDone = () => {
      this.#faults.keepAlive();
      this.users.setAvailability(Availability.ACTIVE);
      const problem = this.#missing();
      if (problem) [missing, missedAt] = [problem, this.#world.time];
      return this.#world.time - missedAt >= SETTLING_MS;
    };
    if (!(await this.#world.until(isDone, CONVERGENCE_MS, 1_000)))
      throw new Violation(`no convergence: ${missing}`);
  }

  #missing(): string {
    const store = this.cluster.leader()?.life?.store;
    if (!store) return 'no leader';
    if (this.#traffic.hasBlackout) return 'samples are missing';
    for (const app of this.#apps) this.users.finishRelease(app);
    const problems = store.view((tx) => this.#apps.map((app) => problemOf(tx, app)));
    return problems.find(Boolean) ?? missingFrom(store, this.cluster.workers, this.#faults.lost);
  }

  async #stayQuiet(): Promise<void> {
    const { consensus } = this.cluster.leader()!;
    const before = consensus!.stats().lastIndex;
    await this.#world.run(QUIET_MS);
    const writes = consensus!.stats().lastIndex - before;
    if (writes > 0) throw new Violation(`steady load caused ${writes} Raft writes`);
  }

  /** Earlier blackouts mostly meet a release, which prevents a scale-down by itself. */
  async #loseAllSamples(): Promise<void> {
    for (const worker of this.cluster.workers) this.#traffic.blackOut(worker, BLACKOUT_MS);
    await this.#world.run(BLACKOUT_MS);
  }

  async #wake(): Promise<void> {
    for (const app of this.#apps.filter(({ rps }) => rps === 0)) {
      const since = this.#world.time;
      this.users.setLoad(app, RATES[0]!);
      const isServed = () => this.#traffic.servedRates(app, since, Infinity).some((rps) => rps > 0);
      if (!(await this.#world.until(isServed, WAKE_MS, 200)))
        throw new Violation(`${app.name} did not wake`);
    }
  }
}

function drawApp(random: Random, name: string): App {
  const steps = pick(random, ['25', '25/50', '0/50', '50/100']);
  return {
    name,
    min: pick(random, [0, 1, 2]),
    target: pick(random, TARGETS),
    steps,
    isManual: random.float() < 0.25,
    rps: 0,
  };
}

/** What keeps a service from its steady state; '' if nothing. */
function problemOf(tx: ReadTx, app: App): string {
  const service = serviceOf(tx, app);
  if (!service) return `${app.name} does not exist`;
  const { id, spec, updateStatus, canaryStatus, autoscaleStatus } = service;
  const tasks = tx
    .find('task', { serviceId: id })
    .filter((task) => task.desiredState <= TaskState.RUNNING);
  const problems = {
    'its canary is active': canaryStatus && canaryStatus.phase <= Phase.AWAITING_PROMOTION,
    'its update is unfinished':
      updateStatus &&
      ![UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED].includes(updateStatus.state),
    'its stack is rolling out': isInStack(app) && isUnderWay(findStack(tx, 'app')),
    'a task is marked or outdated': tasks.some(
      (task) => task.canary || imageOf(task.spec) !== imageOf(spec?.task),
    ),
    'too few replicas': countOf(service) < Math.min(MAX_REPLICAS, replicasFor(app.rps)),
    'too many replicas': countOf(service) > Math.max(app.min, replicasFor(app.rps)),
    'its limit is wrong': (autoscaleStatus?.limit !== undefined) !== (app.rps === RATES.at(-1)),
  };
  const [problem] = Object.entries(problems).find(([, applies]) => applies) ?? [];
  return problem ? `${problem} at ${app.rps} requests/s: ${describeService(service)}` : '';
}
