import type { Driver, ServiceState } from './driver.ts';
import type { Oracle } from './oracle.ts';
import {
  describeOperation,
  HOSTS,
  type HostChoice,
  type Kind,
  type Operation,
  type StackFile,
  type Step,
  volumeOf,
} from './steps.ts';
import { DataViolation } from './violation.ts';
import { WEB, WORKLOADS } from './workloads.ts';

export interface ScenarioRunComponents {
  readonly driver: Driver;
  readonly oracle: Oracle;
  readonly log: (line: string) => void;
}

const POLL_MS = 2_000;
/** Between two looks at the disks, so that the oracle sees every update of a standby copy. */
const CHECK_MS = 500;
const POLLS_MAX = 90;
/** No design can know of a volume before its node has had the time to report it. */
const REPORT_MS = 2_500;
const REPAIRS: Partial<Record<Kind, Kind>> = {
  pause: 'activate',
  drain: 'activate',
  'power-off': 'power-on',
  leave: 'join',
  image: 'rewind',
  rewind: 'power-on',
};
const RUNS_ON_HOST: readonly Kind[] = [
  'leave',
  'join',
  'prune',
  'remove-volume',
  'run-container',
  'container',
];

/** Performs steps on a cluster, repairs it, and requires that its services run. Throws `DataViolation`. */
export class ScenarioRun {
  readonly #components: ScenarioRunComponents;
  /** The faults that no step has repaired yet. */
  readonly #outages: { readonly repair: Kind; readonly host: string }[] = [];
  readonly #off = new Set<string>();
  readonly #left = new Set<string>();
  /** The hosts that joined since the backup; undefined without a backup. */
  #joinedSinceBackup: Set<string> | undefined;
  /** The hosts whose node the recovered manager does not know. They have to join again. */
  readonly #unknown = new Set<string>();
  readonly #imaged = new Set<string>();
  /** The services that were ever stopped or asleep. */
  readonly #rested = new Set<string>();
  /** The hosts on which a container was ever paused. */
  readonly #paused = new Set<string>();
  #hasRecovered = false;
  #file: StackFile | undefined;

  constructor(components: ScenarioRunComponents) {
    this.#components = components;
  }

  async run(steps: readonly Step[]): Promise<void> {
    for (const { operation, delayMs } of steps) {
      const resolved = this.#resolve(operation);
      const ms = operation.kind === 'run-container' ? Math.max(delayMs, REPORT_MS) : delayMs;
      if (resolved.kind === 'rewind' && this.#isPossible(resolved))
        await this.#perform({ kind: 'power-off', host: resolved.host });
      await this.#perform(resolved, ms);
      if (resolved.kind === 'disaster')
        for (const host of HOSTS) await this.#perform({ kind: 'join', host });
      await this.#rejoinUnknown();
    }
    this.#components.log('-- repair');
    await this.#repair();
    await this.#requireRunsEnded();
    await this.#requireServices();
    await this.#redeploy();
    await this.#until(async () => {
      const volumes = (await this.#components.driver.unprotected?.()) ?? [];
      return volumes.map((volume) => `${volume} has no standby copy`).join('; ');
    });
    await this.#until(async () => {
      const copies = (await this.#components.driver.lingering?.()) ?? [];
      return copies.map((copy) => `the standby copy ${copy} was not removed`).join('; ');
    });
    for (const host of HOSTS) await this.#perform({ kind: 'prune', host });
  }

  #resolve(operation: Operation<HostChoice>): Operation {
    if (!('host' in operation)) return operation;
    const host = this.#hostFor(operation.kind, operation.host) ?? HOSTS[0];
    const repair = REPAIRS[operation.kind];
    if (repair) this.#outages.push({ repair, host });
    if (operation.kind !== 'move' || operation.to !== host) return { ...operation, host };
    return { ...operation, host, to: HOSTS.find((other) => other !== host) as string };
  }

  #hostFor(kind: Kind, choice: HostChoice): string | undefined {
    if (typeof choice === 'string') return choice;
    if ('homeOf' in choice) return this.#components.oracle.homeOf(choice.homeOf);
    const repairs = this.#outages.map(({ repair }) => repair);
    const index = 'isEarliest' in choice ? repairs.indexOf(kind) : repairs.lastIndexOf(kind);
    return index < 0 ? undefined : this.#outages.splice(index, 1)[0]?.host;
  }

  #isPossible(operation: Operation): boolean {
    if (operation.kind === 'recover' || operation.kind === 'disaster')
      return this.#joinedSinceBackup !== undefined;
    if (!('host' in operation)) return true;
    const { kind, host } = operation;
    if (kind === 'rewind') return this.#imaged.has(host);
    if (kind === 'power-on') return this.#off.has(host);
    if (kind !== 'power-off' && !RUNS_ON_HOST.includes(kind)) return true;
    if (this.#off.has(host)) return false;
    if (kind === 'join') return this.#left.has(host);
    return kind !== 'leave' || !this.#left.has(host);
  }

  async #perform(operation: Operation, delayMs = 0): Promise<string | undefined> {
    const { driver, oracle, log } = this.#components;
    if (!this.#isPossible(operation)) return undefined;
    if ('file' in operation) this.#file = operation.file;
    if (operation.kind === 'container' && operation.command === 'pause')
      this.#paused.add(operation.host);
    const before = await oracle.checkDisks(() => driver.copies());
    oracle.onRequest(operation, before);
    const refusal = await driver.perform(operation);
    const outcome = refusal === undefined ? '' : ` (refused: ${refusal})`;
    log(`${describeOperation(operation)}${outcome}${delayMs > 0 ? `; ${delayMs} ms` : ''}`);
    if (refusal === undefined) {
      const after = await driver.copies();
      oracle.onAccepted(operation, before, after);
      if (operation.kind === 'disaster') oracle.onRecoveryPlan(driver.recoveryPlan?.() ?? []);
      if (operation.kind === 'remove-kept') oracle.onConfirmed(driver.confirmed?.() ?? [], after);
      this.#track(operation);
      for (const host of this.#unawaitedAfter(operation)) oracle.onUnknownHost(host, after);
    }
    await this.#pass(delayMs);
    return refusal;
  }

  /** The hosts for whose report recovered managers do not wait, as a result of `operation`. */
  #unawaitedAfter(operation: Operation): string[] {
    if (operation.kind === 'recover') return [...this.#unknown];
    const isRemoval = operation.kind === 'leave' && operation.removesNode;
    return isRemoval && this.#hasRecovered ? [operation.host] : [];
  }

  #track(operation: Operation): void {
    const { kind } = operation;
    if (kind === 'stop' || kind === 'sleep') this.#rested.add(operation.service);
    if (kind === 'disaster') {
      // The new cluster has no backup of its state yet.
      this.#joinedSinceBackup = undefined;
      for (const hosts of [this.#off, this.#unknown, this.#imaged]) hosts.clear();
      for (const host of HOSTS) this.#left.add(host);
    }
    this.#hasRecovered ||= kind === 'recover';
    if (kind === 'backup') this.#joinedSinceBackup = new Set();
    if (kind === 'recover')
      for (const host of this.#joinedSinceBackup ?? []) this.#unknown.add(host);
    if (!('host' in operation)) return;
    const { host } = operation;
    if (kind === 'image') this.#imaged.add(host);
    if (kind === 'power-off') this.#off.add(host);
    if (kind === 'power-on') this.#off.delete(host);
    if (kind === 'leave') this.#left.add(host);
    if (kind !== 'join') return;
    this.#left.delete(host);
    this.#unknown.delete(host);
    this.#joinedSinceBackup?.add(host);
  }

  async #rejoinUnknown(): Promise<void> {
    for (const host of [...this.#unknown].filter((each) => !this.#left.has(each))) {
      await this.#perform({ kind: 'leave', host, removesNode: false });
      await this.#perform({ kind: 'join', host });
    }
  }

  async #pass(ms: number): Promise<void> {
    const { driver, oracle } = this.#components;
    let left = ms;
    do {
      const slice = Math.min(left, CHECK_MS);
      left -= slice;
      await driver.pass(slice);
      await oracle.checkDisks(() => driver.copies(), slice);
      if (oracle.violation) throw oracle.violation;
    } while (left > 0);
  }

  async #repair(): Promise<void> {
    for (const host of HOSTS) await this.#perform({ kind: 'power-on', host });
    await this.#rejoinUnknown();
    for (const host of HOSTS) await this.#perform({ kind: 'join', host });
    for (const host of HOSTS) {
      await this.#until(async () => (await this.#perform({ kind: 'activate', host })) ?? '');
    }
    for (const host of this.#paused)
      await this.#perform({ kind: 'container', command: 'unpause', of: 'current', host });
    await this.#perform({ kind: 'remove-containers' });
    for (const service of this.#rested) await this.#perform({ kind: 'start', service });
    // A recovered manager cannot tell that a node which never reports is a host that has joined again.
    if (this.#hasRecovered) await this.#perform({ kind: 'remove-old-nodes' });
  }

  /** A restore that may have begun its install waits for its node, until that is removed. */
  #requireRunsEnded(): Promise<void> {
    return this.#until(async () => {
      const runs = (await this.#components.driver.unfinishedRuns?.())?.join('; ') ?? '';
      if (runs.includes('is removed from the swarm'))
        await this.#perform({ kind: 'remove-old-nodes' });
      return runs;
    });
  }

  /** Deploys the last file with new tasks, so that a cluster cannot pass by refusing everything. */
  async #redeploy(): Promise<void> {
    if (!this.#file) return;
    const file = { ...this.#file, version: 0 };
    const volumes = file.services.flatMap(({ name }) => volumesOf(name, 1));
    let expected: readonly string[] = [];
    await this.#until(async () => {
      const refusal = await this.#perform({ kind: 'deploy', file, prune: true }, POLL_MS);
      if (refusal === undefined) expected = file.services.map(({ name }) => name);
      else if (!(await this.#mayWait(refusal, volumes))) return refusal;
      return '';
    });
    await this.#requireServices(expected);
  }

  /** Every slot accesses its data, or waits for a reason that the disks confirm. */
  async #requireServices(expected: readonly string[] = []): Promise<void> {
    const { driver, oracle } = this.#components;
    oracle.active.clear();
    await this.#pass(POLL_MS);
    await this.#until(async () => {
      const services = await driver.services();
      const stuck: ServiceState[] = [];
      for (const service of services) if (await this.#isStuck(service)) stuck.push(service);
      for (const { name } of stuck) {
        if (workloadOf(name)?.isCron) await driver.perform({ kind: 'cron-run', service: name });
        // The repair's start is refused while the stack is being deployed.
        else if (this.#rested.has(name)) await this.#perform({ kind: 'start', service: name });
      }
      const absent = expected.filter((name) => !services.some((each) => each.name === name));
      return [
        ...stuck.map(
          ({ name, reasons }) => `${name} does not run: ${reasons || 'no reason given'}`,
        ),
        ...absent.map((name) => `${name} was not created`),
      ].join('; ');
    });
  }

  async #isStuck({ name, replicas, reasons }: ServiceState): Promise<boolean> {
    // Its replicas share one volume, so a scale-down may leave any of their slots.
    const active = [...this.#components.oracle.active].filter((one) => one.startsWith(`${name}.`));
    if (name === WEB.name && active.length === replicas) return false;
    for (let slot = 1; slot <= replicas; slot++) {
      if (this.#components.oracle.active.has(`${name}.${slot}`)) continue;
      if (!(await this.#mayWait(reasons, volumesOf(name, slot)))) return true;
    }
    return false;
  }

  /** Where the cluster rightly asks for a decision, the decision must end the wait. */
  async #mayWait(message: string, volumes: readonly string[]): Promise<boolean> {
    const { driver, oracle } = this.#components;
    const response = oracle.responseTo(message, volumes, await driver.copies());
    if (typeof response === 'object') await this.#perform(response);
    return response === 'wait';
  }

  /** Polls until `problem` returns ''. */
  async #until(problem: () => Promise<string>): Promise<void> {
    for (let polls = 0; ; polls++) {
      const message = await problem();
      if (message === '') return;
      if (polls === POLLS_MAX) throw new DataViolation('stuck', message);
      await this.#pass(POLL_MS);
    }
  }
}

function workloadOf(service: string) {
  return WORKLOADS.find(({ name }) => name === service);
}

/** With the volumes that some service mounts beside them, since a new volume is created at those. */
function volumesOf(service: string, slot: number): string[] {
  const own = workloadOf(service)?.mounts.map(({ volume }) => volume) ?? [];
  const group = WORKLOADS.filter(({ mounts }) => mounts.some(({ volume }) => own.includes(volume)));
  return [...new Set(group.flatMap(({ mounts }) => mounts.map((mount) => volumeOf(mount, slot))))];
}
