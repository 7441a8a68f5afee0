import type { Clock } from '../../../../../common/async/clock.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import type { ControllerRunner } from '../../../../../manager/controller/runner.ts';
import type { ControlApi } from '../../../../../manager/server/operations.ts';
import { leaderControl } from '../../../../../manager/server/operations.ts';
import { CronScheduler } from '../../../../../manager/workloads/cron/controller.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import { type JobRun, JobRun_State, type Task } from '../../../../../proto/gen/swarm/objects.ts';
import { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { noExternalCa } from '../../../../support/no-external-ca.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { ClusterSim } from '../orchestrator/cluster-sim.ts';

export type PartialSpec = Parameters<typeof ServiceSpec.fromPartial>[0];

/** One job under the real control API, cron scheduler and orchestrator. Time begins at a full hour. */
export class JobBench {
  readonly sim: ClusterSim;
  readonly control: ControlApi;
  id = '';
  /** Added to the leader's wall clock. */
  clockStep = 0;
  readonly #clock: Clock;
  #cron: ControllerRunner | undefined;

  private constructor(sim: ClusterSim) {
    this.sim = sim;
    this.#clock = {
      now: () => sim.clock.now() + this.clockStep,
      monotonic: () => sim.clock.monotonic(),
      setTimer: (ms, fn) => sim.clock.setTimer(ms, fn),
    };
    this.control = leaderControl({
      store: sim.store,
      clock: this.#clock,
      random: seededRandom(99),
      clusterId: 'cluster',
      members: { members: () => [], confirmRemoval: async () => undefined },
      external: noExternalCa,
    });
  }

  /** `cron` holds labels without their prefix. The job's tasks complete after a second. */
  static async start(cron: Record<string, string>, spec: PartialSpec = {}): Promise<JobBench> {
    const bench = new JobBench(await ClusterSim.start(['n1', 'n2']));
    bench.tasksEnd(TaskState.COMPLETE, 1_000);
    await bench.outage(0);
    const complete = ServiceSpec.fromPartial({
      annotations: { name: 'job', labels: prefixed(cron) },
      mode: { $case: 'replicatedJob', replicatedJob: { totalCompletions: 1, maxConcurrent: 1 } },
      ...spec,
      task: { runtime: { $case: 'container', container: { image: 'job' } }, ...spec.task },
    });
    bench.id = (await bench.control.createService({ spec: complete })).service.id;
    return bench;
  }

  tasksEnd(state: TaskState, afterMs: number, stopMs = 100): void {
    this.sim.behaviours['job'] = { end: { state, afterMs }, stopMs };
  }

  /** No leader for `ms`, then a new one. */
  async outage(ms: number): Promise<void> {
    await this.#cron?.stop();
    await this.sim.run(ms);
    await this.sim.newLeader();
    const { store } = this.sim;
    this.#cron = runnerOf(CronScheduler, { store, clock: this.#clock, logger: silentLogger });
    await this.#cron.start();
    await this.sim.run(0);
  }

  async update(
    cron: Record<string, string>,
    { keepsLabels = true, forceUpdate = 0 } = {},
  ): Promise<void> {
    const { spec, meta } = this.sim.service(this.id);
    const labels = { ...(keepsLabels && spec?.annotations?.labels), ...prefixed(cron) };
    const task = { ...spec?.task, forceUpdate };
    const changed = ServiceSpec.fromPartial({
      ...spec,
      task,
      annotations: { name: 'job', labels },
    });
    await this.control.updateService({
      serviceId: this.id,
      version: meta?.version,
      spec: changed,
      rollback: Rollback.NONE,
    });
  }

  get runs(): readonly JobRun[] {
    return this.sim.service(this.id).cronStatus?.runs ?? [];
  }

  /** `1 SUCCEEDED` for a run, `SKIPPED 3` for three skipped instants. */
  get history(): string[] {
    return this.runs.map(({ number, state, skippedCount }) =>
      number ? `${number} ${JobRun_State[state]}` : `SKIPPED ${skippedCount}`,
    );
  }

  get tasks(): readonly Task[] {
    return this.sim.tasks(this.id);
  }

  /** The numbers of the runs that have a running container. */
  get running(): number[] {
    const tasks = this.tasks.filter(({ status }) => status?.state === TaskState.RUNNING);
    return tasks.map(({ jobIteration }) => jobIteration?.index ?? 0).sort();
  }
}

function prefixed(cron: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(cron).map(([key, text]) => [`swarm.cron.${key}`, text]));
}
