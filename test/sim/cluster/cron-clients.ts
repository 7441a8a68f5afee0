import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { CRON_LABELS, OVERLAP_POLICIES } from '../../../common/formats/cron/labels.ts';
import type { ControlApi } from '../../../manager/server/operations.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { cursorOf, periodMsOf, scheduleEvery } from '../checks/cron-oracle.ts';
import type { World } from '../world/world.ts';
import type { ManagerLife } from './manager-life.ts';
import type { SimCluster } from './sim-cluster.ts';

const PAUSE_MS = [1_500, 5_000] as const;
const PERIODS_S = [2, 5, 10];

/** A user who keeps one cron job, changes its settings and runs it by hand. Also ends its containers. */
export class CronClients {
  readonly #world: World;
  readonly #cluster: SimCluster;
  readonly #random: Random;
  #names = 0;
  #stopped = false;

  constructor(components: { readonly world: World; readonly cluster: SimCluster }) {
    this.#world = components.world;
    this.#cluster = components.cluster;
    this.#random = this.#world.random();
  }

  start(): void {
    if (this.#stopped) return;
    this.#act();
    this.#world.schedule(randomInt(this.#random, ...PAUSE_MS), () => this.start());
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Removes the jobs that are on schedule. One that is stuck stays, and fails the convergence check. */
  removeAll(): void {
    const life = this.#cluster.leader()?.life;
    if (!life) return;
    for (const job of jobsOf(life)) {
      const isSuspended = job.spec?.annotations?.labels[CRON_LABELS.suspend] === 'true';
      if (!isSuspended && cursorOf(job) + periodMsOf(job) < life.process.clock.now()) continue;
      this.#perform(life, `rm ${job.id}`, (control) => control.removeService({ id: job.id }));
    }
  }

  #act(): void {
    const life = this.#pick(this.#cluster.managers.filter(({ life }) => life?.ready))?.life;
    if (!life) return;
    const [job] = jobsOf(life);
    if (!job) {
      this.#perform(life, 'create a cron job', (control) =>
        control.createService({ spec: this.#newSpec() }),
      );
      return;
    }
    const { id, meta, spec } = job;
    const dice = this.#random.float();
    if (dice < 0.15) {
      this.#perform(life, `run ${id}`, (control) => control.runJob({ serviceId: id }));
    } else if (dice < 0.35) {
      const annotations = { ...spec!.annotations!, labels: this.#labels() };
      this.#perform(life, `reschedule ${id}`, (control) =>
        control.updateService({
          serviceId: id,
          version: meta?.version,
          spec: { ...spec!, annotations },
          rollback: Rollback.NONE,
        }),
      );
    } else {
      for (const { engine } of this.#cluster.workers) engine.exitAllOf(id, dice < 0.5 ? 1 : 0);
    }
  }

  #perform(life: ManagerLife, what: string, act: (control: ControlApi) => Promise<unknown>): void {
    const log = (outcome: string) =>
      this.#world.log('user', 'control', `${what} at ${life.host.name}: ${outcome}`);
    act(life.manager!.control).then(
      () => log('ok'),
      (error) => {
        log(errorMessage(error));
        if (!(error instanceof SwarmError) && life.consensus) this.#world.fail(error);
      },
    );
  }

  #newSpec(): ServiceSpec {
    return ServiceSpec.fromPartial({
      annotations: { name: `cron-${++this.#names}`, labels: this.#labels() },
      mode:
        this.#random.float() < 0.25
          ? { $case: 'globalJob', globalJob: {} }
          : { $case: 'replicatedJob', replicatedJob: { totalCompletions: 1, maxConcurrent: 1 } },
      task: {
        runtime: { $case: 'container', container: { image: 'busybox' } },
        restart: { condition: randomInt(this.#random, 0, 1), delay: { seconds: 1 } },
      },
    });
  }

  #labels(): Record<string, string> {
    return {
      [CRON_LABELS.schedule]: scheduleEvery(this.#pick(PERIODS_S)!),
      [CRON_LABELS.overlap]: this.#pick(OVERLAP_POLICIES)!,
      [CRON_LABELS.catchUp]: this.#pick(['1s', '1h'])!,
      [CRON_LABELS.timeout]: this.#pick(['4s', '10s'])!,
      [CRON_LABELS.history]: '2',
      [CRON_LABELS.suspend]: `${this.#random.float() < 0.15}`,
    };
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from[randomInt(this.#random, 0, from.length - 1)];
  }
}

function jobsOf({ store }: ManagerLife): Service[] {
  return store.view((tx) => [...tx.all('service')].filter(({ cronStatus }) => cronStatus));
}
