import { Coalescer } from '../base/coalescer.ts';
import { Contributions } from '../base/contributions.ts';
import { DirtyKeys } from '../base/dirty-keys.ts';
import { eachOf, paced } from '../base/steps.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import type { IpvsService, Kernel, Netns } from '../kernel/types.ts';
import { ipvsChanges, ipvsServices, keyOf } from './ipvs.ts';
import { BalancerRules } from './rules.ts';
import type { BalancerPlan, PlanChange } from './types.ts';

const TRACKING = 'net.ipv4.vs.conntrack';
/**
 * The connection tracker knows the connections of IPVS, so that rules can hide their clients. One whose backend
 * is gone ends at once, and a client that uses a port anew gets a backend anew.
 */
const SYSCTLS = {
  [TRACKING]: '1',
  'net.ipv4.vs.expire_nodest_conn': '1',
  'net.ipv4.vs.conn_reuse_mode': '1',
} as const;
/** As the connection tracker. By itself IPVS forgets a silent connection after 15 minutes. */
const SILENCE_SECONDS = 5 * 24 * 3600;

export interface BalancerEngineInit {
  readonly netns: Netns;
  /** Nobody has written there yet. */
  readonly fresh: boolean;
  /** Let IPVS choose where it can. Default: rules choose alone. */
  readonly byIpvs?: boolean;
}

export type BalancerEngineFactory = (
  init: Pick<BalancerEngineInit, 'netns' | 'fresh'>,
) => BalancerEngine;

/** Makes the kernel of one namespace balance. */
export class BalancerEngine {
  readonly #kernel: Kernel;
  readonly #netns: Netns;
  readonly #byIpvs: boolean;
  readonly #tables: TableWriter;
  readonly #writing = new Coalescer(() => this.#write());
  readonly #rules: BalancerRules;
  #base: BalancerPlan | undefined;
  /** The plans that were passed since the last write, by service. */
  #pending = new Map<string, BalancerPlan | undefined>();
  readonly #wanted = new Contributions<IpvsService>();
  readonly #dirty = new DirtyKeys();
  /** What IPVS has; undefined while it is unknown. */
  #services: Map<string, IpvsService> | undefined;
  #isSuspect = false;
  #damage: string | undefined;

  constructor(components: { kernel: Kernel }, init: BalancerEngineInit) {
    this.#kernel = components.kernel;
    this.#netns = init.netns;
    this.#byIpvs = init.byIpvs ?? false;
    this.#tables = new TableWriter(components, init);
    this.#rules = new BalancerRules({ byIpvs: this.#byIpvs });
    if (init.fresh && !this.#byIpvs) this.#services = new Map();
  }

  /** From what it was told last to this, in steps after each of which every packet has a way. */
  apply({ base, services }: PlanChange): Promise<void> {
    this.#base = base;
    for (const [id, plan] of services) this.#pending.set(id, plan);
    return this.#writing.run();
  }

  /** Puts back what others changed; resolves with what that was. */
  async repair(): Promise<string | undefined> {
    const rules = await this.#tables.repair();
    if (!this.#byIpvs) return rules;
    this.#isSuspect = true;
    await this.#writing.run();
    const damages = [rules, this.#damage].filter(Boolean);
    this.#damage = undefined;
    return damages.join('; ') || undefined;
  }

  async #write(): Promise<void> {
    const [base, pending] = [this.#base, this.#pending];
    if (!base) return;
    this.#pending = new Map();
    await paced(eachOf(pending, ([id, plan]) => this.#setService(id, plan)));
    const isChange = this.#services !== undefined;
    try {
      await this.#lead(base);
    } catch (error) {
      // Perhaps what was to be changed in IPVS is not there any more. It is looked at now.
      if (!isChange || !this.#byIpvs) throw error;
      await this.#lead(base);
    }
  }

  #setService(id: string, plan: BalancerPlan | undefined): void {
    this.#rules.set(id, plan);
    if (!this.#byIpvs) return;
    const services = plan ? ipvsServices(plan) : [];
    this.#dirty.add(this.#wanted.set(id, new Map(services.map((one) => [keyOf(one), one]))));
  }

  async #lead(base: BalancerPlan): Promise<void> {
    const known = this.#isSuspect ? undefined : this.#services;
    const present = known ?? new Map((await this.#look()).map((one) => [keyOf(one), one]));
    if (!known) this.#dirty.add([...present.keys(), ...this.#wanted.keys()]);
    const keys = this.#dirty.take();
    const wanted = keys.flatMap((key) => this.#wanted.get(key).at(-1) ?? []);
    const old = keys.flatMap((key) => present.get(key) ?? []);
    const { first, last } = ipvsChanges(old, wanted);
    this.#services = undefined;
    await this.#kernel.applyIpvs(this.#netns, first);
    for (const [id, part] of await paced(this.#rules.takeParts())) this.#tables.setPart(id, part);
    await this.#tables.set(...this.#rules.rulesets(base));
    await this.#kernel.applyIpvs(this.#netns, last);
    for (const key of keys) present.delete(key);
    for (const service of wanted) present.set(keyOf(service), service);
    this.#services = present;
  }

  /** What IPVS has, from an earlier life or changed by others. */
  async #look(): Promise<readonly IpvsService[]> {
    this.#isSuspect = false;
    if (this.#byIpvs) {
      // Whoever speaks to it first loads the module, and there are no settings before.
      const seconds = SILENCE_SECONDS;
      await this.#kernel.applyIpvs(this.#netns, [{ op: 'set-timeout', seconds }]);
      this.#kernel.setSysctls(this.#netns, SYSCTLS);
    } else if (this.#kernel.sysctl(this.#netns, TRACKING) !== '1') {
      // No earlier life used it: to ask would load the module.
      return [];
    }
    const seen = this.#kernel.ipvs(this.#netns);
    if (this.#services) {
      const { first, last } = ipvsChanges(seen, [...this.#services.values()]);
      if (first.length + last.length > 0) this.#damage = 'IPVS services were modified';
    }
    return seen;
  }
}
