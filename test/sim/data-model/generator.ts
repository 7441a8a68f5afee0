import { seededRandom } from '../../support/seeded-random.ts';
import { CleanupEpisodes } from './cleanup-episodes.ts';
import { withContainerCommands } from './container-commands.ts';
import { MishapEpisodes, type Script } from './mishap-episodes.ts';
import {
  HOSTS,
  type HostChoice,
  isBind,
  type Operation,
  type Order,
  type Scenario,
  type StackFile,
  type Step,
  volumeOf,
  type Workload,
} from './steps.ts';
import {
  DB,
  MEDIA_USERS,
  OUTSIDE_STACK,
  PG,
  REPORT,
  SINGLE_WEB,
  SOLO,
  STACK_EXTRAS,
  SWEEP,
  TALLY,
  WEB,
  WEB_WITH_CANARY,
  WORKER,
} from './workloads.ts';

type Drawn = Operation<HostChoice>;

const STEPS = 18;
/** Of the scenarios that have mishaps, and of the episodes in such a scenario. */
const SHARE_WITH_MISHAPS = 0.6;
const SHARE_OF_MISHAPS = 0.45;
/** One seed in so many has a volume with many writers. */
const MANY_WRITERS_EVERY = 3;
/** The same for commands on the containers of tasks. */
const COMMANDS_EVERY = 2;
/** Seeds with these last digits also clean up. */
const CLEANUP_DIGITS = [2, 5, 7, 8];
const SHARE_OF_CLEANUPS = 0.4;
const MEDIA = 'app_media';
const ORDERS: readonly Order[] = ['stop-first', 'start-first'];
/** The longest exceeds the time in which a silent node is marked down. */
const DELAYS_MS = [0, 50, 300, 1_000, 2_500, 2_500, 4_000, 6_000];
const PREVIOUS = { isPrevious: true } as const;

/** A short scenario from a subset of the episodes, which makes rare combinations frequent (swarm testing). */
export function drawScenario(seed: number): Scenario {
  const scenario = new Generator(seed).subset(seed % MANY_WRITERS_EVERY === 0);
  if (seed % COMMANDS_EVERY !== 0) return scenario;
  return { ...scenario, steps: withContainerCommands(scenario.steps, seed) };
}

/** A scenario with every episode once, for a driver that has time for only one. */
export function drawTour(seed: number): Scenario {
  return new Generator(seed).tour();
}

/** Draws episodes: an operation, or a fault and its repair with other episodes in between. */
class Generator {
  readonly #seed: number;
  readonly #float: () => number;
  readonly #steps: Step[] = [];
  readonly #created = new Set<Workload>();
  #file: StackFile = { services: [DB], version: 1, order: 'stop-first' };
  #queue: (() => void)[] = [];
  #hasMedia = false;

  readonly #episodes: readonly (() => void)[] = [
    () => this.#deploy('deploy', this.#toggled(this.#pick(STACK_EXTRAS))),
    () => this.#rename(),
    () => this.#add({ kind: 'rollback' }),
    () => this.#scale(),
    () => this.#add({ kind: 'update', service: this.#service(), order: 'stop-first' }),
    () => this.#add({ kind: 'update', service: this.#service(), order: 'start-first' }),
    () => this.#redeploy(),
    () => this.#recreate(),
    () => this.#cronRun(),
    () => this.#move(),
    () => this.#outage({ kind: 'drain', host: this.#host(), movesVolumes: this.#chance(0.7) }),
    () => this.#add({ kind: 'rebalance' }),
    () => this.#outage({ kind: 'pause', host: this.#host() }),
    () => this.#outage({ kind: 'power-off', host: this.#host() }, 'power-on'),
    () =>
      this.#outage({ kind: 'leave', host: this.#host(), removesNode: this.#chance(0.5) }, 'join'),
    () => this.#add({ kind: 'failover' }),
    () => this.#recover(),
    () => this.#add({ kind: 'prune', host: this.#host() }),
    () => this.#add({ kind: 'remove-volume', host: this.#host(), volume: this.#volume() }),
    () => this.#standalone(),
    () => this.#standby(),
    () => this.#promote(),
    () => this.#restore(),
  ];

  readonly #mediaEpisodes: readonly (() => void)[] = [
    () => this.#deploy('deploy', this.#withMediaUsers()),
    () => this.#canary(),
    () => this.#add({ kind: 'scale', service: WEB.name, replicas: this.#pick([0, 1, 3, 4]) }),
    () => this.#add({ kind: 'update', service: WEB.name, order: 'start-first' }),
    () => this.#add({ kind: 'rollback' }),
    () => this.#move(MEDIA),
    () => this.#promote(MEDIA),
    () => this.#restore(MEDIA),
  ];

  readonly #script: Script = {
    add: (operation, delayMs) => this.#add(operation, delayMs),
    meanwhile: () => this.#meanwhile(),
    deploy: (changed) => {
      const others = this.#file.services.filter(({ name }) => name !== changed?.name);
      this.#deploy('deploy', changed ? [...others, changed] : others);
    },
    volume: () => this.#volume(),
    stackService: (isFirst) => {
      const services = this.#file.services.filter(({ isCron }) => !isCron);
      return this.#pick(isFirst ? services.slice(0, 1) : services).name;
    },
    chance: (probability) => this.#chance(probability),
    pick: (from) => this.#pick(from),
  };
  readonly #mishaps = new MishapEpisodes(this.#script).all;
  readonly #cleanups = new CleanupEpisodes(this.#script).all;

  constructor(seed: number) {
    const random = seededRandom(Math.imul(seed, 0x9e3779b1));
    this.#seed = seed;
    this.#float = () => random.float();
  }

  subset(hasMedia: boolean): Scenario {
    this.#hasMedia = hasMedia;
    const enabled = this.#shuffled(this.#episodes).slice(0, this.#pick([4, 8, 20]));
    const mishaps = this.#shuffled(this.#mishaps).slice(0, this.#pick([1, 2, 9]));
    const share = this.#chance(SHARE_WITH_MISHAPS) ? SHARE_OF_MISHAPS : 0;
    this.#queue = Array.from({ length: STEPS }, () =>
      this.#pick(
        hasMedia && this.#chance(0.45)
          ? this.#mediaEpisodes
          : this.#chance(share)
            ? mishaps
            : enabled,
      ),
    );
    if (CLEANUP_DIGITS.includes(this.#seed % 10))
      this.#queue = this.#queue.map((episode) =>
        this.#chance(SHARE_OF_CLEANUPS) ? this.#pick(this.#cleanups) : episode,
      );
    return this.#draw(this.#chance(0.1) ? 3 : 1, STEPS, 0.2);
  }

  tour(): Scenario {
    this.#queue = this.#shuffled([...this.#episodes, ...this.#mishaps]);
    return this.#draw(1, Infinity, 0.7);
  }

  #draw(managers: number, steps: number, shareOfExtras: number): Scenario {
    if (this.#chance(0.15)) this.#add({ kind: 'backup' });
    if (this.#chance(0.25)) {
      this.#add({ kind: 'run-container', host: this.#pick(HOSTS), volume: 'ext' });
      this.#add({ kind: 'remove-containers' });
      this.#create(SOLO);
    }
    const services = [DB, ...STACK_EXTRAS.filter(() => this.#chance(shareOfExtras))];
    this.#deploy('deploy', this.#hasMedia ? this.#withMediaUsers(services) : services);
    while (this.#queue.length > 0 && this.#steps.length < steps) this.#queue.pop()?.();
    return { seed: this.#seed, managers, steps: this.#steps };
  }

  #deploy(kind: 'deploy' | 'rename', services: readonly Workload[]): void {
    const version = this.#file.version + this.#pick([0, 1, 1]);
    this.#file = { services, version, order: this.#pick(ORDERS) };
    this.#add({ kind, file: this.#file, prune: this.#chance(0.75) });
  }

  #toggled(extra: Workload): readonly Workload[] {
    const { services } = this.#file;
    return services.includes(extra) ? services.filter((s) => s !== extra) : [...services, extra];
  }

  /** Turns many writers on or off, or changes the services that share the volume. */
  #withMediaUsers(
    services = this.#file.services,
    web = this.#pick([SINGLE_WEB, WEB, WEB, WEB]),
  ): Workload[] {
    const others = services.filter(({ name }) => !MEDIA_USERS.some((one) => one.name === name));
    const sharers = [WORKER, SWEEP].filter(() => web !== SINGLE_WEB && this.#chance(0.5));
    return [...others, web, ...sharers];
  }

  #canary(): void {
    this.#deploy('deploy', this.#withMediaUsers(this.#file.services, WEB_WITH_CANARY));
    this.#meanwhile();
    if (this.#chance(0.7)) this.#add({ kind: 'promote-canary', service: WEB.name });
  }

  #rename(): void {
    const [first, ...others] = this.#file.services;
    this.#deploy('rename', [first === DB ? PG : DB, ...others]);
  }

  #redeploy(): void {
    this.#add({ kind: 'remove-stack' });
    this.#meanwhile();
    if (this.#chance(0.3)) this.#rename();
    else this.#deploy('deploy', this.#file.services);
  }

  #create(workload: Workload): void {
    if (!this.#created.has(workload)) this.#add({ kind: 'create', workload });
    this.#created.add(workload);
  }

  #recreate(): void {
    const workload = this.#pick([SOLO, ...OUTSIDE_STACK]);
    this.#create(workload);
    this.#add({ kind: 'remove', service: workload.name });
    this.#created.delete(workload);
    this.#meanwhile();
    this.#create(workload);
  }

  #scale(): void {
    const service = this.#service();
    this.#add({ kind: 'scale', service, replicas: this.#pick([0, 2, 2, 3]) });
    this.#meanwhile();
    if (this.#chance(0.8)) this.#add({ kind: 'scale', service, replicas: 1 });
  }

  #cronRun(): void {
    const job = this.#pick([REPORT, TALLY, ...this.#workloads().filter(({ isCron }) => isCron)]);
    if (job === REPORT) this.#create(SOLO);
    if (OUTSIDE_STACK.includes(job)) this.#create(job);
    this.#add({ kind: 'cron-run', service: job.name });
  }

  #move(volume = this.#volume()): void {
    this.#add({ kind: 'move', host: { homeOf: volume }, volume, to: this.#pick(HOSTS) });
  }

  #outage(fault: Drawn, repair: 'activate' | 'power-on' | 'join' = 'activate'): void {
    this.#add(fault);
    this.#meanwhile();
    this.#add({ kind: repair, host: PREVIOUS });
  }

  #recover(): void {
    const hasBackup = this.#steps.some(({ operation }) => operation.kind === 'backup');
    if (!hasBackup || this.#chance(0.5)) this.#add({ kind: 'backup' });
    if (this.#chance(0.5)) this.#move();
    this.#meanwhile();
    this.#add({ kind: 'recover' });
  }

  #standby(volume = this.#volume()): void {
    this.#add({ kind: 'standby', volume });
    this.#meanwhile();
    if (this.#chance(0.3)) this.#add({ kind: 'no-standby', volume });
    if (this.#chance(0.2)) this.#add({ kind: 'promote', volume });
  }

  #promote(volume = this.#chance(0.5) ? 'app_vol' : this.#volume()): void {
    const host = { homeOf: volume };
    const leaves = this.#chance(0.4);
    this.#add({ kind: 'standby', volume }, 2_500);
    this.#meanwhile();
    const removesNode = this.#chance(0.5);
    this.#add(leaves ? { kind: 'leave', host, removesNode } : { kind: 'power-off', host }, 6_000);
    if (this.#chance(0.3)) this.#meanwhile();
    this.#add({ kind: 'promote', volume });
    if (this.#chance(0.3)) this.#add({ kind: 'failover' });
    this.#meanwhile();
    this.#add({ kind: leaves ? 'join' : 'power-on', host: PREVIOUS });
  }

  /** The home fails before the restore, during it, or not at all. */
  #restore(volume = this.#volume()): void {
    const host = { homeOf: volume };
    const failure = this.#pick(['before', 'during', 'never']);
    const leaves = this.#chance(0.4);
    const fault: Drawn = leaves
      ? { kind: 'leave', host, removesNode: this.#chance(0.5) }
      : { kind: 'power-off', host };
    this.#add({ kind: 'back-up-volume', volume }, 1_000);
    this.#meanwhile();
    if (failure === 'before') this.#add(fault, 6_000);
    this.#add({ kind: 'restore-volume', volume }, this.#pick([200, 400, 600, 800, 4_000]));
    if (failure === 'during') this.#add(fault);
    if (this.#chance(0.3)) this.#add({ kind: 'failover' });
    this.#meanwhile();
    if (failure !== 'never') this.#add({ kind: leaves ? 'join' : 'power-on', host: PREVIOUS });
  }

  #standalone(): void {
    const volume = this.#volume();
    this.#add({ kind: 'run-container', host: this.#host(volume), volume });
    if (this.#chance(0.7)) this.#add({ kind: 'stop-containers' });
    if (this.#chance(0.5)) this.#move(volume);
    this.#meanwhile();
    this.#add({ kind: 'start-containers' });
    if (this.#chance(0.7)) this.#add({ kind: 'remove-containers' });
  }

  #meanwhile(): void {
    for (let left = this.#pick([0, 1, 1, 2]); left > 0; left--) this.#queue.pop()?.();
  }

  #add(operation: Drawn, delayMs = this.#pick(DELAYS_MS)): void {
    this.#steps.push({ operation, delayMs });
  }

  #workloads(): Workload[] {
    return [...this.#file.services, ...this.#created];
  }

  #service(): string {
    return this.#pick(this.#workloads().filter(({ isCron }) => !isCron)).name;
  }

  #volume({ orBind = false } = {}): string {
    if (this.#hasMedia && this.#chance(0.5)) return MEDIA;
    const mounts = this.#workloads().flatMap((workload) => workload.mounts);
    const mount = this.#pick(mounts.filter((each) => orBind || !isBind(each)));
    return volumeOf(mount, this.#pick([1, 1, 2]));
  }

  #host(volume = this.#volume({ orBind: true })): HostChoice {
    return this.#chance(0.65) ? { homeOf: volume } : this.#pick(HOSTS);
  }

  #shuffled(episodes: readonly (() => void)[]): (() => void)[] {
    const keyed = episodes.map((episode) => ({ episode, key: this.#float() }));
    return keyed.sort((a, b) => a.key - b.key).map(({ episode }) => episode);
  }

  #chance(probability: number): boolean {
    return this.#float() < probability;
  }

  #pick<T>(from: readonly T[]): T {
    return from[Math.floor(this.#float() * from.length)] as T;
  }
}
