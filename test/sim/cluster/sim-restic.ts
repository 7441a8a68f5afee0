import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { conflict, failedPrecondition, SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { dataVersionOf } from '../../../common/data/lineage.ts';
import type { BackupExecutor, BackupJob, RestoreJob, RunRef } from '../../../manager/index.ts';
import type { CatalogEntry } from '../../../worker/engine/data/restic/catalog.ts';
import { reviewBackups } from '../../../worker/engine/data/restic/retention.ts';
import type { SimNetwork } from '../world/network.ts';
import type { SimProcess } from '../world/sim-process.ts';
import type { SimCopy } from './sim-install.ts';
import { installCopies, takeSnapshot } from './sim-install.ts';
import { FILE_BYTES } from './sim-volumes.ts';
import type { SimWorker } from './sim-worker.ts';

const REPOSITORY_ID = 'repository';
const CALL_MS = 400;
/** Some calls arrive late enough for another leader to have taken the run over. */
const LATE_MS = 4_000;
/** Lets faults fall between an install and its commit. */
const INSTALLED_MS = 1_000;
const LATE = 0.05;
const LOST_RESPONSE = 0.05;
const IO_ERROR = 0.08;

interface Backup extends CatalogEntry {
  readonly data: readonly string[];
}

/** What one host has of one job. */
interface JobState {
  epoch: number;
  staged: readonly Backup[];
  readonly installed: Set<string>;
  /** Installed, but gone with the disk, and so is the node's record of that. */
  lost?: string[];
}

/** One repository, and the nodes' side of `BackupExecutor`. A call takes effect even if its caller has died. */
export class SimRestic {
  /** Lets a test mark the data of a restored volume. */
  onInstall = (data: readonly string[]): readonly string[] => data;
  readonly repositoryId = REPOSITORY_ID;
  /** Oldest first. */
  backups: readonly Backup[] = [];
  readonly #network: SimNetwork;
  readonly #workers: readonly SimWorker[];
  /** By `HOST/JOB`. */
  readonly #jobs = new Map<string, JobState>();
  #random: Random | undefined;

  constructor(network: SimNetwork, workers: readonly SimWorker[]) {
    this.#network = network;
    this.#workers = workers;
  }

  /** The volumes that any host has installed for a job. */
  installedBy({ id }: RunRef): string[] {
    return this.#workers.flatMap(({ name }) => [
      ...(this.#jobs.get(`${name}/${id}`)?.installed ?? []),
    ]);
  }

  /** Returns what writes the image back. The record of an install is on the disk, so later ones are lost. */
  imageOf({ name }: SimWorker): () => void {
    const image = new Map<string, string[]>();
    for (const [key, { installed, lost }] of this.#jobs) {
      const recorded = [...installed].filter((volume) => !lost?.includes(volume));
      image.set(key, recorded);
    }
    return () => {
      for (const [key, state] of this.#jobs) {
        if (!key.startsWith(`${name}/`)) continue;
        state.staged = [];
        state.lost = [...state.installed].filter((volume) => !image.get(key)?.includes(volume));
      }
    };
  }

  executorFor(caller: SimProcess): BackupExecutor {
    return {
      prepare: async () => ({ repositoryId: REPOSITORY_ID, wasInitialized: true }),
      probe: async () => REPOSITORY_ID,
      list: async () => this.backups.toReversed(),
      expire: async (_target, expiry) => {
        if (caller.ended) return { expired: [], kept: [] };
        const { expired, kept } = reviewBackups(this.backups, expiry, caller.clock.now());
        this.backups = this.backups.filter((backup) => !expired.includes(backup));
        return { expired, kept };
      },
      verify: async () => undefined,
      backUp: (_target, job) =>
        this.#call(caller, 'back up', job, (worker) => this.#backUp(worker, job)),
      stage: (_target, job) =>
        this.#call(caller, 'stage', job, (_, state) => {
          this.#mayFail();
          const staged = job.volumes.map(({ backupId }) =>
            this.backups.find(({ id }) => id === backupId),
          );
          if (staged.includes(undefined)) throw failedPrecondition('no such backup');
          state.staged = staged as Backup[];
        }),
      install: (job) =>
        this.#call(caller, 'install', job, (worker, state) => this.#install(worker, job, state)),
      hasBegunInstall: (job) =>
        this.#call(caller, 'inspect', job, (_, { installed }) => installed.size > 0),
      abandon: (job) =>
        this.#call(caller, 'abandon', job, (_, state) => {
          state.staged = [];
        }),
    };
  }

  async #backUp(
    { engine }: SimWorker,
    { snapshot, stacks, clusterId, takenAtMs, trigger }: BackupJob,
  ): Promise<Backup[]> {
    const taken = await Promise.all(
      snapshot.volumes.map((source) => takeSnapshot(engine.volumes.disk, source, takenAtMs)),
    );
    const group = snapshot.volumes.map(({ name }) => name);
    return taken.map(({ data, stamp }, at) => {
      const volume = group[at] as string;
      this.#mayFail();
      const tags = {
        clusterId,
        snapshotId: snapshot.id,
        volume,
        stack: stacks[volume] ?? '',
        group,
        trigger,
      };

      const backup = {
        ...tags,
        id: `${snapshot.id}-${volume}`,
        takenAtMs,
        storedAtMs: takenAtMs,
        attempt: '',
        version: dataVersionOf(stamp),
        isWhole: true,
        entries: data.length,
        bytes: data.length * FILE_BYTES,
        diskBytes: data.length * FILE_BYTES,
        data,
      };
      this.backups = [...this.backups, backup];
      return backup;
    });
  }

  async #install(
    { engine }: SimWorker,
    job: RestoreJob,
    state: JobState,
  ): Promise<{ kept: string[] }> {
    const { disk } = engine.volumes;
    const pending = job.volumes.filter(
      ({ name }) => !state.installed.has(name) || state.lost?.includes(name),
    );
    for (const { name } of pending) {
      if (state.staged.length === 0) throw failedPrecondition('nothing is staged');
      if (engine.volumes.isMounted(name)) throw conflict(`volume ${name} is in use`);
    }
    const copies = pending.map(({ name, backupId, keptAs, stack }): SimCopy => {
      const { data, version } = state.staged.find(({ id }) => id === backupId) as Backup;
      const labels: Record<string, string> = stack ? { [STACK_LABEL]: stack } : {};
      return {
        name,
        keptAs,
        labels,
        data: this.onInstall(data),
        source: { kind: 'backup', lineage: version?.lineage },
      };
    });
    this.#mayFail();
    await installCopies(disk, copies, ({ name }) => {
      if (state.installed.size > 0) this.#mayFail();
      state.installed.add(name);
      state.lost = (state.lost ?? []).filter((volume) => volume !== name);
    });
    return {
      kept: job.volumes.map(({ keptAs }) => keptAs).filter((name) => disk.contents.has(name)),
    };
  }

  #call<T>(
    caller: SimProcess,
    step: string,
    job: RunRef,
    work: (worker: SimWorker, state: JobState) => T | Promise<T>,
  ): Promise<T> {
    const { world } = this.#network;
    const log = (outcome: string) =>
      world.log(caller.name, 'restic', `${step} ${job.id}@${job.epoch}: ${outcome}`);
    return new Promise((resolve, reject) => {
      if (caller.ended) return;
      world.schedule(
        randomInt(this.#dice, 1, this.#dice.float() < LATE ? LATE_MS : CALL_MS),
        async () => {
          try {
            const worker = this.#workers.find(
              ({ isMember, nodeId }) => isMember && nodeId === job.nodeId,
            );
            if (!worker?.running)
              throw new SwarmError('SWM_UNAVAILABLE', `${job.nodeId} is unreachable`);
            const result = await work(worker, this.#fenced(worker, job));
            if (this.#dice.float() < LOST_RESPONSE)
              throw new SwarmError('SWM_UNAVAILABLE', 'no response');
            log('ok');
            world.schedule(step === 'install' ? INSTALLED_MS : 0, () =>
              caller.deliver(() => resolve(result)),
            );
          } catch (error) {
            if (!(error instanceof SwarmError)) return world.fail(error);
            log(error.message);
            caller.deliver(() => reject(error));
          }
        },
      );
    });
  }

  #fenced({ name }: SimWorker, { id, epoch }: RunRef): JobState {
    const state = this.#jobs.get(`${name}/${id}`) ?? {
      epoch,
      staged: [],
      installed: new Set<string>(),
    };
    this.#jobs.set(`${name}/${id}`, state);
    if (epoch < state.epoch) throw conflict('a stale epoch');
    state.epoch = epoch;
    return state;
  }

  #mayFail(): void {
    if (this.#dice.float() < IO_ERROR) throw failedPrecondition('input/output error');
  }

  /** Lazy, so that runs without backups draw the same numbers. */
  get #dice(): Random {
    this.#random ??= this.#network.world.random();
    return this.#random;
  }
}
