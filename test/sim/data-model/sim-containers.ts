import { isRunnable } from '../../../manager/model/tasks/tasks.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { VolumeAccess } from '../cluster/sim-volumes.ts';
import type { SimWorker } from '../cluster/sim-worker.ts';
import { type BeginAccess, copyOf } from './driver.ts';
import { forked } from './forks.ts';
import type { Operation } from './steps.ts';
import { WORKLOADS } from './workloads.ts';

const ACCESS_INTERVAL_MS = 700;
const RESPONSE_MS = 5;
/** How often a one-off job accesses its volumes before it exits. */
const ONE_OFF_ROUNDS = 8;
const ONE_OFF = /-run-[^.]+/;
const JOBS = WORKLOADS.filter(({ isCron }) => isCron).map(({ name }) => name);

/** The programs in the simulated containers, and the standalone containers. */
export class SimContainers {
  readonly #cluster: SimCluster;
  /** By container name: the ticks for which a one-off job has run. */
  readonly #rounds = new Map<string, number>();
  #writes = 0;
  #names = 0;
  #forks = 0;

  constructor(cluster: SimCluster, begin: BeginAccess) {
    this.#cluster = cluster;
    cluster.standbys.onPromote = (log) => forked(log, ++this.#forks);
    cluster.restic.onInstall = cluster.standbys.onPromote;
    for (const { name, engine } of cluster.workers) {
      engine.volumes.writesOnStop = true;
      engine.volumes.lineOf = (entry) => `${entry}:${++this.#writes}`;
      engine.volumes.onAccess((access) => this.#report(name, access, begin));
    }
    this.#tick();
  }

  async run({ engine }: SimWorker, volume: string): Promise<void> {
    const api = engine.volumes.api();
    const HostConfig = { Mounts: [{ Type: 'volume' as const, Source: volume, Target: '/data' }] };
    const name = `standalone-${++this.#names}`;
    const { id } = await api.create({ Image: 'busybox', HostConfig }, { name });
    await api.startContainer(id);
  }

  async applyToAll(kind: `${'stop' | 'start' | 'remove'}-containers`): Promise<void> {
    const calls = this.#cluster.workers
      .filter(({ running }) => running)
      .flatMap(({ engine }) => {
        const api = engine.volumes.api();
        const standalone = api.list().filter(({ taskId }) => taskId === '');
        return standalone.map(({ id }) => {
          if (kind === 'remove-containers') return api.remove(id, { force: true, volumes: false });
          return kind === 'stop-containers' ? api.stopContainer(id) : api.startContainer(id);
        });
      });
    await Promise.all(calls);
  }

  /** Calls the engine as the API's routes do. Only a quick response is awaited, so later steps race a restart. */
  async command(
    { engine }: SimWorker,
    { command, of }: Extract<Operation, { kind: 'container' }>,
  ): Promise<void> {
    const api = engine.volumes.api();
    const run: (id: string) => Promise<unknown> = {
      start: (id: string) => api.commands.start(id),
      restart: (id: string) => api.commands.restart(id),
      stop: api.stopContainer,
      kill: api.kill,
      pause: api.pause,
      unpause: api.unpause,
      rm: (id: string) => api.kill(id).then(() => api.remove(id, { force: true, volumes: false })),
    }[command];
    const calls = api
      .list()
      .filter(({ state, taskId }) => taskId && (state.status === 'exited') === (of === 'finished'))
      .map(({ id }) => run(id));
    const timeout = new Promise<void>((resolve) =>
      this.#cluster.world.schedule(RESPONSE_MS, resolve),
    );
    await Promise.race([Promise.all(calls), timeout]);
  }

  #tick(): void {
    for (const { engine } of this.#cluster.workers) {
      engine.volumes.accessAll();
      engine.exitWhere(({ name }) => JOBS.some((job) => name.startsWith(`${job}.`)), 0);
      for (const { name } of engine.runningContainers().filter(({ name }) => ONE_OFF.test(name)))
        this.#rounds.set(name, (this.#rounds.get(name) ?? 0) + 1);
      engine.exitWhere(({ name }) => (this.#rounds.get(name) ?? 0) >= ONE_OFF_ROUNDS, 0);
    }
    this.#cluster.world.schedule(ACCESS_INTERVAL_MS, () => this.#tick());
  }

  /** Without a leader, nothing can have told the host. */
  #isReplaced(taskName: string): boolean {
    const id = taskName.split('.').at(-1) ?? '';
    const task = this.#cluster.leader()?.life?.store.view((tx) => tx.get('task', id));
    return !task || !isRunnable(task);
  }

  #report(host: string, access: VolumeAccess, begin: BeginAccess): void {
    const { entry, line, env, volume, found, isWritable: isWrite } = access;
    const id = `${entry}/${host}`;
    const [service = '', slot = '0'] = id.includes('.') ? id.replace(ONE_OFF, '').split('.') : [];
    const job = Number(env.find((variable) => variable.startsWith('JOB='))?.slice(4)) || undefined;
    const copy = copyOf('volume', host, volume, isWrite ? [...found, line] : found);
    this.#cluster.world.log(host, 'access', `${id} finds ${found.length} writes in ${volume}`);
    const isReplaced = this.#forks > 0 && this.#isReplaced(access.taskName);
    begin()({ ...copy, isWrite, by: { id, service, slot: Number(slot) || 0, isReplaced, job } });
  }
}
