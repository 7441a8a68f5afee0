import { setTimeout as sleep } from 'node:timers/promises';
import { type Random, randomInt } from '../../../common/base/random.ts';
import type { Api } from '../../bench/support/api.ts';

export interface CallersComponents {
  readonly apis: ReadonlyMap<string, Api>;
  readonly random: Random;
}

/** The same for all, so that a name made twice is a conflict. */
const PREFIX = 'call-';
const THINK_MS = [5, 60] as const;
/** Longer than the API takes to give up. */
const PATIENCE_MS = 60_000;

interface Kind {
  readonly path: string;
  readonly spec: (name: string, value: string) => object;
}

interface Shown {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Name: string; readonly Labels: Record<string, string> };
}

const labelled = (Name: string, value: string) => ({ Name, Labels: { value } });
const KINDS: readonly Kind[] = [
  { path: 'configs', spec: (name, value) => ({ ...labelled(name, value), Data: 'YQ==' }) },
  { path: 'secrets', spec: (name, value) => ({ ...labelled(name, value), Data: 'YQ==' }) },
  {
    path: 'services',
    spec: (name, value) => ({
      ...labelled(name, value),
      TaskTemplate: { ContainerSpec: { Image: 'none' } },
      Mode: { Replicated: { Replicas: 0 } },
    }),
  },
];
const READS = ['/nodes', '/services', '/tasks', '/configs', '/networks', '/swarm'];

/**
 * Clients that make, change, read and remove objects of many kinds through the API of all managers that
 * are `spared`, and expect every call to succeed. They are the only ones who touch these objects, so a
 * write that is carried out twice is a conflict, and one that is lost is missed in the end.
 */
export class Callers {
  readonly #components: CallersComponents;
  readonly #underWay = new Map<string, number>();
  /** What must be there: the value of each object, by its path and name. */
  readonly #kept = new Map<string, string>();
  readonly failures: string[] = [];
  calls = 0;
  slowestMs = 0;
  #spared: readonly string[];
  #running: Promise<unknown> = Promise.resolve();
  #isStopped = false;

  constructor(components: CallersComponents) {
    this.#components = components;
    this.#spared = [...components.apis.keys()];
  }

  start(clients: number): void {
    const loops = Array.from({ length: clients }, (_, i) => this.#live(`${PREFIX}${i}`));
    this.#running = Promise.all(loops);
  }

  /** Resolves when nobody calls any other manager any more. */
  async spare(hosts: readonly string[]): Promise<void> {
    this.#spared = hosts;
    const others = [...this.#underWay.keys()].filter((host) => !hosts.includes(host));
    while (others.some((host) => (this.#underWay.get(host) ?? 0) > 0)) await sleep(5);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** What is not as the answers said: empty when all is well. */
  async differences(host: string): Promise<string[]> {
    const found = new Map<string, string>();
    const api = this.#components.apis.get(host)!;
    for (const { path } of KINDS) {
      for (const { Spec } of await api.call<Shown[]>('GET', `/${path}`)) {
        if (Spec.Name.startsWith(PREFIX)) found.set(`${path}/${Spec.Name}`, Spec.Labels['value']!);
      }
    }
    const names = new Set([...found.keys(), ...this.#kept.keys()]);
    return [...names].flatMap((name) => {
      const [is, should] = [found.get(name), this.#kept.get(name)];
      return is === should ? [] : [`${name} at ${host} is ${is}, and should be ${should}`];
    });
  }

  async #live(client: string): Promise<void> {
    const { random } = this.#components;
    for (let n = 0; !this.#isStopped; n++) {
      await this.#useObject(KINDS[n % KINDS.length]!, `${client}-${n}`, n % 2 === 0);
      await this.#useNetwork(`${client}-${n}`);
      await this.#call('GET', READS[randomInt(random, 0, READS.length - 1)]!);
    }
  }

  async #useObject({ path, spec }: Kind, name: string, isKept: boolean): Promise<void> {
    const made = await this.#call<{ ID: string }>('POST', `/${path}/create`, spec(name, '1'));
    if (!made) return;
    this.#kept.set(`${path}/${name}`, '1');
    const shown = await this.#call<Shown>('GET', `/${path}/${made.ID}`);
    const update = `/${path}/${made.ID}/update?version=${shown?.Version.Index}`;
    if (shown && (await this.#call('POST', update, spec(name, '2')))) {
      this.#kept.set(`${path}/${name}`, '2');
    }
    if (isKept || !(await this.#call('DELETE', `/${path}/${made.ID}`))) return;
    this.#kept.delete(`${path}/${name}`);
  }

  async #useNetwork(name: string): Promise<void> {
    const spec = { Name: name, Driver: 'overlay' };
    const made = await this.#call<{ Id: string }>('POST', '/networks/create', spec);
    if (made) await this.#call('DELETE', `/networks/${made.Id}`);
  }

  /** The answer, which is true where there is no body; undefined when the call failed. */
  async #call<T>(method: string, path: string, body?: unknown): Promise<T | undefined> {
    const { apis, random } = this.#components;
    await sleep(randomInt(random, ...THINK_MS));
    const host = this.#spared[randomInt(random, 0, this.#spared.length - 1)]!;
    const began = performance.now();
    this.#count(host, 1);
    try {
      const options = { timeoutMs: PATIENCE_MS, ...(body ? { body } : {}) };
      const answer = await apis.get(host)!.send(method, path, options);
      if (answer.status < 300) return (answer.body || true) as T;
      const what = `${answer.status} ${JSON.stringify(answer.body)}`;
      this.failures.push(`${method} ${path} at ${host}: ${what}`);
    } catch (error) {
      this.failures.push(`${method} ${path} at ${host}: ${error}`);
    } finally {
      this.#count(host, -1);
      this.calls++;
      this.slowestMs = Math.max(this.slowestMs, performance.now() - began);
    }
    return undefined;
  }

  #count(host: string, change: 1 | -1): void {
    this.#underWay.set(host, (this.#underWay.get(host) ?? 0) + change);
  }
}
