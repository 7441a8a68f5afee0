import { HOSTS, type HostChoice, isOfStack, type Operation, type Workload } from './steps.ts';

/** What an episode needs of the generator. */
export interface Script {
  add(operation: Operation<HostChoice>, delayMs?: number): void;
  /** Draws up to two other episodes. */
  meanwhile(): void;
  /** Deploys the current file, with `changed` added or in place of its namesake. */
  deploy(changed?: Workload): void;
  volume(): string;
  /** A service of the stack. The first mounts `app_vol`. */
  stackService(isFirst: boolean): string;
  chance(probability: number): boolean;
  pick<T>(from: readonly T[]): T;
}

export const PREVIOUS = { isPrevious: true } as const;
/** Long enough for an update of a standby copy. */
export const UPDATE_MS = 4_000;
/** Long enough for a silent node to be marked down. */
export const DOWN_MS = 6_000;

/** Episodes in which a user protects data, has a mishap, and the cluster goes on copying and expiring. */
export class MishapEpisodes {
  readonly #script: Script;
  #jobs = 0;

  readonly all: readonly (() => void)[] = [
    () => this.#empty(),
    () => this.#rewind(),
    () => this.#archive(),
    () => this.#down(),
    () => this.#retain(),
    () => this.#run(),
    () => this.#rest(),
    () => this.#disaster(),
    () => this.#forgetFork(),
  ];

  constructor(script: Script) {
    this.#script = script;
  }

  #empty(volume = this.#volume()): void {
    const { add, chance, pick } = this.#script;
    const service = this.#script.stackService(volume === 'app_vol');
    const backsUp = this.#protect(volume);
    for (let left = pick([1, 1, 1, 2]); left > 0; left--) {
      const stops = chance(0.5);
      if (stops) add({ kind: pick(['stop', 'stop', 'sleep'] as const), service }, 2_500);
      add({ kind: 'empty', host: { homeOf: volume }, volume });
      if (chance(0.15)) add({ kind: 'promote', volume });
      if (stops) add({ kind: 'start', service });
      this.#goOn(volume, backsUp);
    }
  }

  #rewind(volume = this.#volume()): void {
    const { add, chance, pick } = this.#script;
    const host = chance(0.8) ? { homeOf: volume } : pick(HOSTS);
    const isImageOlder = chance(0.5);
    if (isImageOlder) add({ kind: 'image', host });
    const backsUp = chance(0.85) && this.#protect(volume);
    if (!isImageOlder) add({ kind: 'image', host });
    if (chance(0.2)) add({ kind: 'backup' });
    if (backsUp && chance(0.5)) add({ kind: 'back-up-volume', volume });
    this.#sometimesOthers();
    add({ kind: 'rewind', host: PREVIOUS }, pick([0, 300, DOWN_MS]));
    if (chance(0.2)) add({ kind: 'recover' });
    add({ kind: 'power-on', host: PREVIOUS }, UPDATE_MS);
    const remedy = pick(['promote', 'restore-volume', 'adopt', undefined, undefined] as const);
    if (remedy === 'adopt') add({ kind: remedy, host: { homeOf: volume }, volume });
    else if (remedy) add({ kind: remedy, volume });
    this.#goOn(volume, backsUp);
  }

  #archive(volume = this.#volume()): void {
    const { add, chance, pick } = this.#script;
    const home = { homeOf: volume };
    add({ kind: 'export', host: home, volume });
    const backsUp = chance(0.6) && this.#protect(volume);
    this.#sometimesOthers();
    const losesHome = chance(0.25);
    if (losesHome) add({ kind: 'power-off', host: home }, DOWN_MS);
    add({ kind: 'import', host: losesHome || chance(0.15) ? pick(HOSTS) : home, volume });
    this.#goOn(volume, backsUp);
    if (losesHome) add({ kind: 'power-on', host: PREVIOUS });
  }

  #down(drawn = this.#volume()): void {
    const volume = isOfStack(drawn) ? drawn : 'app_vol';
    const backsUp = this.#protect(volume);
    this.#script.add({ kind: 'down' });
    this.#sometimesOthers();
    this.#script.deploy();
    // The policies have ended with the volume.
    if (this.#script.chance(0.8)) this.#protect(volume, backsUp);
  }

  #retain(volume = this.#volume()): void {
    const { add, chance } = this.#script;
    this.#protect(volume, true);
    this.#script.meanwhile();
    if (chance(0.4)) add({ kind: 'restore-volume', volume }, UPDATE_MS);
    this.#goOn(volume, true);
  }

  #run(service = this.#script.stackService(this.#script.chance(0.7))): void {
    const { add, chance, pick } = this.#script;
    const stops = chance(0.5);
    if (stops) add({ kind: 'stop', service });
    add({ kind: 'run', service, command: pick(['own', 'other', 'other']), job: ++this.#jobs });
    this.#sometimesOthers();
    if (stops && chance(0.7)) add({ kind: 'start', service });
    else if (stops) this.#script.deploy();
  }

  #rest(service = this.#script.stackService(this.#script.chance(0.7))): void {
    const { add, pick } = this.#script;
    add({ kind: pick(['stop', 'sleep'] as const), service });
    this.#script.meanwhile();
    add({ kind: 'start', service });
  }

  #disaster(volume = this.#volume()): void {
    const { add, chance } = this.#script;
    const isStateOlder = chance(0.4);
    if (isStateOlder) add({ kind: 'backup' });
    this.#protect(volume, chance(0.9));
    this.#sometimesOthers();
    if (!isStateOlder) add({ kind: 'backup' });
    this.#sometimesOthers();
    add({ kind: 'disaster' });
    this.#goOn(volume, true);
  }

  /** The managers return to a state from before a promotion or a restore, or from the middle of it. */
  #forgetFork(volume = this.#volume()): void {
    const { add, chance, pick } = this.#script;
    const promotes = chance(0.6);
    const isDuring = chance(0.3);
    add({ kind: promotes ? 'standby' : 'back-up-volume', volume }, UPDATE_MS);
    if (!isDuring) add({ kind: 'backup' });
    add({ kind: 'power-off', host: { homeOf: volume } }, DOWN_MS);
    const delayMs = pick(isDuring ? [0, 50, 300, 800] : [50, 600, DOWN_MS, DOWN_MS, DOWN_MS]);
    add({ kind: promotes ? 'promote' : 'restore-volume', volume }, delayMs);
    if (isDuring) add({ kind: 'backup' });
    const losesNewHome = chance(0.6);
    if (losesNewHome) add({ kind: 'power-off', host: { homeOf: volume } });
    add({ kind: 'recover' });
    add({ kind: 'power-on', host: { isEarliest: true } }, DOWN_MS);
    this.#sometimesOthers();
    if (losesNewHome) add({ kind: 'power-on', host: PREVIOUS });
  }

  /** A standby copy, backups with retention, or both. Returns whether it has backups. */
  #protect(volume: string, backsUp = this.#script.chance(0.6)): boolean {
    const { add, chance, pick } = this.#script;
    if (!backsUp || chance(0.5)) add({ kind: 'standby', volume }, pick([UPDATE_MS, 8_000]));
    if (!backsUp) return false;
    add({ kind: 'backup-policy', volume, keep: pick([1, 1, 2]) });
    add({ kind: 'back-up-volume', volume }, pick([1_000, 2_500]));
    return true;
  }

  /** Gives the cluster the occasion to overwrite and to expire. */
  #goOn(volume: string, backsUp: boolean): void {
    const { add, pick } = this.#script;
    this.#sometimesOthers();
    for (let left = backsUp ? pick([1, 1, 2]) : 0; left > 0; left--)
      add({ kind: 'back-up-volume', volume }, pick([1_000, 2_500]));
  }

  #sometimesOthers(): void {
    if (this.#script.chance(0.35)) this.#script.meanwhile();
  }

  #volume(): string {
    return this.#script.chance(0.7) ? 'app_vol' : this.#script.volume();
  }
}
