import { DOWN_MS, PREVIOUS, type Script, UPDATE_MS } from './mishap-episodes.ts';
import { HOSTS } from './steps.ts';
import { FILES, UNMOUNTED_FILES } from './workloads.ts';

const VOLUME = 'app_vol';
const UPLOADS = 'app_uploads';
const HOME = { homeOf: VOLUME };

/** Episodes in which the cluster or a user frees disk space. */
export class CleanupEpisodes {
  readonly #script: Script;

  readonly all: readonly (() => void)[] = [
    () => this.#duplicates(),
    () => this.#duplicates(),
    () => this.#removeKept(),
    () => this.#delete(),
    () => this.#unmount(),
    () => this.#handOver(),
    () => this.#backUpByHand(),
  ];

  constructor(script: Script) {
    this.#script = script;
  }

  /** Only the standby copy of a stopped service equals the files that a restore replaces. */
  #duplicates(): void {
    const { add, chance, pick, meanwhile, stackService } = this.#script;
    const [service, stops] = [stackService(true), chance(0.6)];
    add({ kind: 'standby', volume: VOLUME }, UPDATE_MS);
    const replace = this.#save();
    if (stops) add({ kind: 'stop', service }, 2 * UPDATE_MS);
    if (chance(0.2)) add({ kind: 'empty', host: HOME, volume: VOLUME });
    for (let left = pick([1, 1, 2]); left > 0; left--) replace();
    if (chance(0.2)) add({ kind: 'failover' });
    meanwhile();
    if (chance(0.4)) add({ kind: 'remove-kept' });
    if (stops) add({ kind: 'start', service });
  }

  #removeKept(): void {
    const { add, chance, meanwhile } = this.#script;
    if (chance(0.6)) add({ kind: 'standby', volume: VOLUME }, UPDATE_MS);
    this.#leaveCopy();
    meanwhile();
    this.#sometimesWithoutHost(() => add({ kind: 'remove-kept' }));
  }

  #delete(): void {
    const { add, chance, deploy } = this.#script;
    add({ kind: 'standby', volume: VOLUME }, 2 * UPDATE_MS);
    this.#leaveCopy();
    this.#sometimesWithoutHost(() => {
      if (chance(0.6)) return add({ kind: 'down' });
      add({ kind: 'remove-stack' }, UPDATE_MS);
      add({ kind: 'remove-volume', host: HOME, volume: VOLUME, checksSpecs: true });
    });
    deploy();
  }

  #unmount(): void {
    const { add, chance, deploy } = this.#script;
    const remove = () =>
      add({ kind: 'remove-volume', host: { homeOf: UPLOADS }, volume: UPLOADS, checksSpecs: true });
    deploy(FILES);
    add({ kind: 'update', service: FILES.name, order: 'stop-first' }, UPDATE_MS);
    if (chance(0.5)) {
      add({ kind: 'stop', service: FILES.name }, UPDATE_MS);
      remove();
    }
    deploy(UNMOUNTED_FILES);
    remove();
    deploy(FILES);
  }

  /** A volume that a user has filled is the stack's only once a deploy mounts it. */
  #handOver(): void {
    const { add, chance, deploy, pick } = this.#script;
    if (chance(0.6)) {
      const host = pick(HOSTS);
      // No manager can know of a volume that is created outside the cluster.
      add({ kind: 'join', host }, 2_500);
      add({ kind: 'run-container', host, volume: UPLOADS });
      add({ kind: 'remove-containers' });
      if (chance(0.5)) add({ kind: 'down' });
    } else {
      add({ kind: 'export', host: HOME, volume: VOLUME });
      add({ kind: 'down' });
      add({ kind: 'import', host: pick(HOSTS), volume: VOLUME });
    }
    deploy(FILES);
    if (chance(0.5)) return;
    add({ kind: 'down' });
    deploy();
  }

  #backUpByHand(): void {
    const { add, meanwhile } = this.#script;
    add({ kind: 'backup-policy', volume: VOLUME, keep: 'daily' });
    add({ kind: 'back-up-volume', volume: VOLUME }, 2_500);
    meanwhile();
    add({ kind: 'back-up-volume', volume: VOLUME }, 2_500);
  }

  /** Draws an operation that leaves a kept or a stale copy. */
  #leaveCopy(): void {
    const { add, chance, pick, stackService } = this.#script;
    const kind = pick(['empty', 'empty', 'replace', 'promote', 'move'] as const);
    if (kind === 'replace') this.#save()();
    else if (kind === 'move') add({ kind, host: HOME, volume: VOLUME, to: pick(HOSTS) }, DOWN_MS);
    else if (kind === 'promote') {
      add({ kind: 'power-off', host: HOME }, DOWN_MS);
      add({ kind, volume: VOLUME });
      add({ kind: 'power-on', host: PREVIOUS });
    } else {
      if (chance(0.7)) add({ kind: 'stop', service: stackService(true) }, 2_500);
      add({ kind, host: HOME, volume: VOLUME }, pick([0, 300, UPDATE_MS]));
      if (chance(0.7)) add({ kind: 'adopt', host: HOME, volume: VOLUME }, pick([0, UPDATE_MS]));
    }
  }

  /** Draws a backup or an export. The result draws its restore or import. */
  #save(): () => void {
    const { add, chance } = this.#script;
    if (chance(0.5)) {
      add({ kind: 'export', host: HOME, volume: VOLUME });
      return () => add({ kind: 'import', host: HOME, volume: VOLUME });
    }
    add({ kind: 'back-up-volume', volume: VOLUME }, UPDATE_MS);
    return () => add({ kind: 'restore-volume', volume: VOLUME });
  }

  #sometimesWithoutHost(draw: () => void): void {
    const { add, chance, pick } = this.#script;
    const isOff = chance(0.3);
    if (isOff) add({ kind: 'power-off', host: pick(HOSTS) });
    draw();
    if (isOff) add({ kind: 'power-on', host: PREVIOUS });
  }
}
