import type { Clock } from '../../common/async/clock.ts';
import { Contributions } from '../base/contributions.ts';
import { DirtyKeys } from '../base/dirty-keys.ts';
import { eachOf, paced } from '../base/steps.ts';
import type { FlowFilter } from '../kernel/conntrack/arguments.ts';
import type { Kernel, LinkOp, Netns } from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { restore, restoreSysctls, sysctlsFor } from '../reconcile/restore.ts';
import { type Alias, aliasesIn, aliasesOf, aliasOps } from './aliases.ts';
import type { BalancerEngine, BalancerEngineFactory } from './engine.ts';
import { RelayedPorts } from './relayed-ports.ts';
import { type BalancerPlan, isRelayed, type PlanChange, type PortRelay } from './types.ts';

/** Packets come in and go out through the same interface, and nobody is told of a shorter way. */
const SYSCTLS = {
  'net.ipv4.ip_forward': '1',
  'net.ipv4.conf.all.send_redirects': '0',
  'net.ipv4.conf.default.send_redirects': '0',
  'net.ipv4.conf.all.rp_filter': '0',
  'net.ipv4.conf.default.rp_filter': '0',
  // Nearly all packets only pass: to look for a socket of each is in vain.
  'net.ipv4.ip_early_demux': '0',
  'net.ipv6.conf.default.disable_ipv6': '1',
  'net.ipv6.conf.all.forwarding': '1',
  // The entry proxy's connections to a dead node then fail in 25 s, not 15 min.
  'net.ipv4.tcp_retries2': '6',
} as const;

/** For so long an answer of a backend that drains is waited for. Its container stays for longer (`drained`). */
export const DRAIN_REPLY_TIMEOUT_MS = 150;

/** The namespace in which this node balances the traffic of one network. */
export class LoadBalancer {
  readonly netns: Netns;
  readonly #clock: Clock;
  readonly #kernel: Kernel;
  readonly #newEngine: BalancerEngineFactory;
  readonly #relayed: RelayedPorts | undefined;
  #engine: BalancerEngine | undefined;
  /** The plans whose flows are cleaned up, by service. */
  readonly #applied = new Map<string, BalancerPlan>();
  /** The backends with weight 0, from the moment that they lost a higher one. */
  readonly #draining = new Set<string>();
  /** Adopted, and no plan has been applied yet. */
  #adopted = false;
  readonly #deviceOf: (address: string) => string;
  #aliases = new Set<Alias>();
  readonly #wantedAliases = new Contributions<true>();
  /** Those of a failed change, which may or may not have been made. */
  readonly #uncertainAliases = new Set<string>();
  readonly #dirtyAliases = new DirtyKeys();

  constructor(
    components: {
      clock: Clock;
      kernel: Kernel;
      engine: BalancerEngineFactory;
      relay?: PortRelay | undefined;
    },
    init: { netns: Netns; deviceOf: (address: string) => string },
  ) {
    this.#clock = components.clock;
    this.#kernel = components.kernel;
    this.#newEngine = components.engine;
    this.#relayed = components.relay && new RelayedPorts(components.relay, init.netns);
    this.netns = init.netns;
    this.#deviceOf = init.deviceOf;
  }

  /** Makes the namespace; the caller attaches it. */
  async create(): Promise<void> {
    this.#kernel.removeNetns(this.netns);
    await this.#kernel.createNetns(this.netns);
    this.#kernel.setSysctls(this.netns, SYSCTLS);
    this.#engine = this.#newEngine({ netns: this.netns, fresh: true });
  }

  /** Takes over the namespace of an earlier life, aliases and rules as they are, if it has `address`. */
  adopt(address: string): boolean {
    if (!this.#kernel.hasNetns(this.netns)) return false;
    const state = this.#kernel.state(this.netns);
    const present = [...state.addresses, ...state.ipv6.addresses];
    if (!present.some((entry) => entry.address === address)) return false;
    const { all, incomplete } = aliasesIn(state);
    this.#aliases = new Set(all);
    this.#dirtyAliases.add(all);
    for (const alias of incomplete) this.#uncertainAliases.add(alias);
    this.#engine = this.#newEngine({ netns: this.netns, fresh: false });
    this.#adopted = true;
    return true;
  }

  /**
   * Puts back what others changed; undefined when the namespace is gone. `ops` configure its devices.
   */
  async repair(ops: readonly LinkOp[]): Promise<Repair[] | undefined> {
    if (!this.#kernel.hasNetns(this.netns)) return undefined;
    const state = await this.#kernel.pacedState(this.netns);
    const aliases = [...this.#aliases].flatMap((alias) => aliasOps('add', alias));
    return restore(
      this.#kernel,
      this.netns,
      { ops: [...ops, ...aliases], sysctls: SYSCTLS },
      state,
    );
  }

  /** The object is not used afterwards. */
  async remove(): Promise<void> {
    await this.#relayed?.clear();
    this.#kernel.removeNetns(this.netns);
    this.#engine = undefined;
  }

  /**
   * VIPs are added after their rules and removed after them, so no packet reaches an address without rules.
   * After a failure, the next call must repeat the services of this one.
   */
  async apply({ base, services }: PlanChange): Promise<void> {
    const engine = this.#engine;
    if (!engine) return;
    const forKernel = new Map<string, BalancerPlan | undefined>();
    await paced(
      eachOf(services, ([id, plan]) => {
        forKernel.set(id, plan && withoutRelayed(plan));
        this.#dirtyAliases.add(this.#wantedAliases.set(id, this.#aliasesOf(plan)));
      }),
    );
    // First, so that the relay listens when the kernel leaves a port to it.
    await this.#relayed?.apply({ base, services });
    await engine.apply({ base, services: forKernel });
    await this.#dirtyAliases.flush((aliases) => this.#changeAliases(aliases));
    const old = [...services.keys()].flatMap((id) => this.#applied.get(id) ?? []);
    await this.#forgetFlows(
      old,
      [...services.values()].flatMap((plan) => plan ?? []),
    );
    for (const [id, plan] of services) {
      if (plan) this.#applied.set(id, plan);
      else this.#applied.delete(id);
    }
  }

  /** Puts back what others changed of its rules; resolves with what that was. */
  async repairRules(): Promise<string | undefined> {
    const damage = await this.#engine?.repair();
    if (damage) await this.#kernel.deleteUntranslatedFlows(this.netns);
    return damage;
  }

  #aliasesOf(plan: BalancerPlan | undefined): Map<string, true> {
    return new Map(aliasesOf(familiesOf(plan), this.#deviceOf).map((alias) => [alias, true]));
  }

  async #changeAliases(aliases: readonly string[]): Promise<void> {
    const isWanted = (alias: string) => this.#wantedAliases.has(alias);
    const changed = aliases.filter(
      (alias) => isWanted(alias) !== this.#aliases.has(alias) || this.#uncertainAliases.has(alias),
    );
    // Additions first: one may replace an alias of the other kind.
    const ops = [
      ...changed.filter(isWanted).flatMap((alias) => aliasOps('add', alias)),
      ...changed.filter((alias) => !isWanted(alias)).flatMap((alias) => aliasOps('del', alias)),
    ];
    try {
      if (this.#engine) {
        restoreSysctls(this.#kernel, this.netns, sysctlsFor(ops));
        await this.#kernel.tryApply(this.netns, ops);
      }
    } catch (error) {
      for (const alias of changed) this.#uncertainAliases.add(alias);
      throw error;
    }
    for (const alias of changed) {
      if (isWanted(alias)) this.#aliases.add(alias);
      else this.#aliases.delete(alias);
    }
    this.#uncertainAliases.clear();
  }

  /**
   * TCP may finish while a backend drains. UDP has no end to wait for, but a question may be under way whose
   * answer only the flow leads back.
   */
  async #forgetFlows(old: readonly BalancerPlan[], next: readonly BalancerPlan[]): Promise<void> {
    if (this.#adopted) await this.#forget([], await this.#missed(next));
    this.#adopted = false;
    if (old.length === 0) return;
    const { gone, drained } = backendChanges(old, next);
    for (const ip of gone) this.#draining.delete(ip);
    for (const [ip, weight] of weightsOf(next)) if (weight > 0) this.#draining.delete(ip);
    for (const ip of drained) this.#draining.add(ip);
    if (drained.length > 0)
      this.#clock.setTimer(DRAIN_REPLY_TIMEOUT_MS, () => this.#moveOn(drained));
    await this.#forget(gone, []);
  }

  /** Leads clients of UDP away from those that drain still. */
  #moveOn(drained: readonly string[]): void {
    const still = drained.filter((ip) => this.#draining.has(ip));
    // Those that are gone meanwhile are forgotten already, and these will be when they go.
    this.#forget([], still).catch(() => undefined);
  }

  async #forget(gone: readonly string[], drained: readonly string[]): Promise<void> {
    const flows = flowsToForget(gone, drained);
    if (this.#engine && flows.length > 0) await this.#kernel.deleteFlows(this.netns, flows);
  }

  /** To where clients of UDP went while no daemon looked. Connections of TCP find out by themselves. */
  async #missed(next: readonly BalancerPlan[]): Promise<string[]> {
    const weights = weightsOf(next);
    const used = await this.#kernel.datagramTargets(this.netns);
    return [...used].filter((ip) => !weights.get(ip));
  }
}

function familiesOf(plan: BalancerPlan | undefined): Omit<BalancerPlan, 'ipv6'>[] {
  return [plan ?? [], plan?.ipv6 ?? []].flat();
}

function withoutRelayed(plan: BalancerPlan): BalancerPlan {
  if (![...plan.ports, ...(plan.ipv6?.ports ?? [])].some(isRelayed)) return plan;
  const kept = <Plan extends BalancerPlan['ipv6'] & object>(one: Plan): Plan => ({
    ...one,
    ports: one.ports.filter((port) => !isRelayed(port)),
  });
  return { ...kept(plan), ...(plan.ipv6 ? { ipv6: kept(plan.ipv6) } : {}) };
}

/**
 * Of TCP those connections whose clients wait. One that has ended has a client who may use its port anew
 * by now, for another backend, and conntrack(8) deletes by the client's side: what it listed a moment ago
 * may be somebody else's.
 */
export function flowsToForget(gone: readonly string[], drained: readonly string[]): FlowFilter[] {
  return [
    ...gone.flatMap((replySource): FlowFilter[] => [
      { replySource, protocol: 'tcp', state: 'SYN_SENT' },
      { replySource, protocol: 'tcp', state: 'ESTABLISHED' },
      { replySource, protocol: 'sctp' },
    ]),
    ...[...gone, ...drained].map((replySource): FlowFilter => ({ replySource, protocol: 'udp' })),
  ];
}

/** Addresses that no service leads to any more, and those that only drain since this change. */
export function backendChanges(
  old: readonly BalancerPlan[],
  next: readonly BalancerPlan[],
): { gone: string[]; drained: string[] } {
  const [before, after] = [weightsOf(old), weightsOf(next)];
  const changed = [...before.keys()];
  return {
    gone: changed.filter((ip) => !after.has(ip)),
    drained: changed.filter((ip) => after.get(ip) === 0 && before.get(ip) !== 0),
  };
}

/** The highest weight that each backend has in any service. */
function weightsOf(plans: readonly BalancerPlan[]): Map<string, number> {
  const result = new Map<string, number>();
  const all = plans
    .flatMap(familiesOf)
    .flatMap(({ ports, services }) => [...services, ...ports])
    .flatMap((entry) => entry.backends);
  for (const { ip, weight } of all) result.set(ip, Math.max(result.get(ip) ?? 0, weight));
  return result;
}
