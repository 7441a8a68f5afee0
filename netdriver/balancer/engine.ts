import { Coalescer } from '../base/coalescer.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import type { IpvsService, Kernel, Netns } from '../kernel/types.ts';
import { ipvsChanges, ipvsServices } from './ipvs.ts';
import { balancerRuleset } from './nftables.ts';
import type { BalancerPlan } from './types.ts';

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
  #plan: BalancerPlan | undefined;
  /** What IPVS has; undefined while nobody knows. */
  #services: readonly IpvsService[] | undefined;
  #isSuspect = false;
  #damage: string | undefined;

  constructor(components: { kernel: Kernel }, init: BalancerEngineInit) {
    this.#kernel = components.kernel;
    this.#netns = init.netns;
    this.#byIpvs = init.byIpvs ?? false;
    this.#tables = new TableWriter(components, init);
    if (init.fresh && !this.#byIpvs) this.#services = [];
  }

  /** From what it was told last to this, in steps after each of which every packet has a way. */
  apply(plan: BalancerPlan): Promise<void> {
    this.#plan = plan;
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
    const plan = this.#plan;
    if (!plan) return;
    const isChange = this.#services !== undefined;
    try {
      await this.#lead(plan);
    } catch (error) {
      // Perhaps what was to be changed in IPVS is not there any more. It is looked at now.
      if (!isChange || !this.#byIpvs) throw error;
      await this.#lead(plan);
    }
  }

  async #lead(plan: BalancerPlan): Promise<void> {
    const { ipv6 } = plan;
    const byIpvs = this.#byIpvs;
    // Before anything is done: an address that is none is refused there.
    const rulesets = [
      balancerRuleset(plan, 'ip', { byIpvs }),
      ipv6 && balancerRuleset(ipv6, 'ip6', { byIpvs }),
    ];
    const present = this.#isSuspect || !this.#services ? await this.#look() : this.#services;
    const wanted = byIpvs ? ipvsServices(plan) : [];
    const { first, last } = ipvsChanges(present, wanted);
    this.#services = undefined;
    await this.#kernel.applyIpvs(this.#netns, first);
    await this.#tables.set(...rulesets);
    await this.#kernel.applyIpvs(this.#netns, last);
    this.#services = wanted;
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
      const { first, last } = ipvsChanges(seen, this.#services);
      if (first.length + last.length > 0) this.#damage = 'IPVS services were modified';
    }
    return seen;
  }
}
