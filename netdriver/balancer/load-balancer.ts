import type { Clock } from '../../common/async/clock.ts';
import { ipOf } from '../base/ipv4.ts';
import type { FlowFilter } from '../kernel/conntrack/arguments.ts';
import {
  type Kernel,
  type LinkAddress,
  type LinkOp,
  LOCAL_TABLE,
  type Netns,
} from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { restore } from '../reconcile/restore.ts';
import type { BalancerEngine, BalancerEngineFactory } from './engine.ts';
import { type Backend, type BalancerPlan, isRelayed, type PortRelay } from './types.ts';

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
} as const;

/** For so long an answer of a backend that drains is waited for. Its container stays for longer (`drained`). */
export const DRAIN_REPLY_TIMEOUT_MS = 150;

/** The namespace in which this node balances the traffic of one network. */
export class LoadBalancer {
  readonly netns: Netns;
  readonly #clock: Clock;
  readonly #kernel: Kernel;
  readonly #newEngine: BalancerEngineFactory;
  readonly #relay: PortRelay | undefined;
  #engine: BalancerEngine | undefined;
  #applied: BalancerPlan | undefined;
  #adopted = false;
  readonly #deviceOf: (address: string) => string;
  /** Virtual addresses as `device address/length`. */
  #aliases: ReadonlySet<string> = new Set();
  /** Those that an earlier release made addresses of the device, where these are routes now. */
  #outdated: readonly LinkAddress[] = [];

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
    this.#relay = components.relay;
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
    const { addresses, ipv6, routes } = this.#kernel.state(this.netns);
    const present = [...addresses, ...ipv6.addresses];
    if (!present.some((entry) => entry.address === address)) return false;
    const isVirtual = (entry: LinkAddress) =>
      entry.dev !== 'lo' && /\/32$|:.*\/128$/.test(entry.address);
    const own = new Set(addresses.map((entry) => ipOf(entry.address)));
    const virtual = [
      ...routes
        .filter(({ table, to }) => table === LOCAL_TABLE && !own.has(ipOf(to)))
        .map(({ dev, to }) => ({ dev, address: to })),
      ...ipv6.addresses,
    ].filter(isVirtual);
    this.#aliases = new Set(virtual.map((entry) => `${entry.dev} ${entry.address}`));
    this.#outdated = addresses.filter(isVirtual);
    this.#engine = this.#newEngine({ netns: this.netns, fresh: false });
    this.#adopted = true;
    return true;
  }

  /**
   * Puts back what others changed; undefined when the namespace is gone. `ops` configure its devices.
   */
  async repair(ops: readonly LinkOp[]): Promise<Repair[] | undefined> {
    if (!this.#kernel.hasNetns(this.netns)) return undefined;
    const aliases = [...this.#aliases].map((alias) => aliasOp('add', alias));
    return restore(this.#kernel, this.netns, { ops: [...ops, ...aliases], sysctls: SYSCTLS });
  }

  async remove(): Promise<void> {
    await this.#relay?.apply({ netns: this.netns, scheduler: 'rr', ports: [] });
    this.#kernel.removeNetns(this.netns);
    this.#engine = undefined;
    this.#applied = undefined;
    this.#aliases = new Set();
  }

  /** Addresses appear after the rules for them and vanish after them: no packet meets a stranger. */
  async apply(plan: BalancerPlan): Promise<void> {
    const engine = this.#engine;
    if (!engine) return;
    const virtual = [
      ...plan.services.map(({ vip }) => vip),
      ...(plan.ipv6?.services ?? []).map(({ vip }) => vip),
      ...[...plan.ports, ...(plan.ipv6?.ports ?? [])].flatMap(({ on }) => (on ? [on.address] : [])),
    ];
    const wanted = new Set(
      virtual.map((ip) => `${this.#deviceOf(ip)} ${ip}/${ip.includes(':') ? 128 : 32}`),
    );
    // First, so that somebody answers when the kernel leaves a port to it.
    await this.#relay?.apply({ netns: this.netns, scheduler: plan.scheduler, ports: plan.ports });
    await engine.apply(withoutRelayed(plan));
    await this.#changeAliases('add', wanted, this.#aliases);
    await this.#changeAliases('del', this.#aliases, wanted);
    this.#aliases = wanted;
    const outdated = this.#outdated.map((entry) => ({ op: 'del-address', ...entry }) as const);
    await this.#kernel.tryApply(this.netns, outdated);
    this.#outdated = [];
    await this.#forgetFlows(this.#applied, plan);
    this.#applied = plan;
  }

  /** Puts back what others changed of its rules; resolves with what that was. */
  async repairRules(): Promise<string | undefined> {
    const damage = await this.#engine?.repair();
    if (damage) await this.#kernel.deleteUntranslatedFlows(this.netns);
    return damage;
  }

  async #changeAliases(
    op: 'add' | 'del',
    from: ReadonlySet<string>,
    except: ReadonlySet<string>,
  ): Promise<void> {
    const ops = [...from].filter((alias) => !except.has(alias)).map((alias) => aliasOp(op, alias));
    if (this.#engine) await this.#kernel.tryApply(this.netns, ops);
  }

  /**
   * TCP may finish while a backend drains. UDP has no end to wait for, but a question may be under way whose
   * answer only the flow leads back.
   */
  async #forgetFlows(old: BalancerPlan | undefined, next: BalancerPlan): Promise<void> {
    if (!old) return this.#forget([], await this.#missed(next));
    const { gone, drained } = backendChanges(old, next);
    if (drained.length > 0)
      this.#clock.setTimer(DRAIN_REPLY_TIMEOUT_MS, () => this.#moveOn(drained));
    await this.#forget(gone, []);
  }

  /** Leads clients of UDP away from those that drain still. */
  #moveOn(drained: readonly string[]): void {
    const weights = this.#applied && weightsOf(this.#applied);
    const still = drained.filter((ip) => weights?.get(ip) === 0);
    // Those that are gone meanwhile are forgotten already, and these will be when they go.
    this.#forget([], still).catch(() => undefined);
  }

  async #forget(gone: readonly string[], drained: readonly string[]): Promise<void> {
    if (this.#engine) await this.#kernel.deleteFlows(this.netns, flowsToForget(gone, drained));
  }

  /** To where clients of UDP went while no daemon looked. Connections of TCP find out by themselves. */
  async #missed(next: BalancerPlan): Promise<string[]> {
    const weights = weightsOf(next);
    const used = this.#adopted ? await this.#kernel.datagramTargets(this.netns) : [];
    return [...used].filter((ip) => !weights.get(ip));
  }
}

function withoutRelayed(plan: BalancerPlan): BalancerPlan {
  const kept = <Plan extends BalancerPlan['ipv6'] & object>(one: Plan): Plan => ({
    ...one,
    ports: one.ports.filter((port) => !isRelayed(port)),
  });
  return { ...kept(plan), ...(plan.ipv6 ? { ipv6: kept(plan.ipv6) } : {}) };
}

/**
 * Of IPv4 a route to this machine, which is answered for as an address is. For each address that comes the
 * kernel looks at all that the device has, so 10,000 took it minutes. IPv6 neighbours hear of addresses alone.
 */
function aliasOp(verb: 'add' | 'del', alias: string): LinkOp {
  const [dev = '', address = ''] = alias.split(' ');
  if (address.includes(':')) return { op: `${verb}-address`, dev, address };
  return { op: verb === 'add' ? 'set-route' : 'del-route', to: address, dev, table: LOCAL_TABLE };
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
  old: BalancerPlan,
  next: BalancerPlan,
): { gone: string[]; drained: string[] } {
  const [before, after] = [weightsOf(old), weightsOf(next)];
  const changed = [...before.keys()];
  return {
    gone: changed.filter((ip) => !after.has(ip)),
    drained: changed.filter((ip) => after.get(ip) === 0 && before.get(ip) !== 0),
  };
}

/** The highest weight that each backend has in any service. */
function weightsOf(plan: BalancerPlan): Map<string, number> {
  const result = new Map<string, number>();
  const families = plan.ipv6 ? [plan, plan.ipv6] : [plan];
  const all: Backend[] = families
    .flatMap(({ ports, services }) => [...services, ...ports])
    .flatMap((entry) => entry.backends);
  for (const { ip, weight } of all) result.set(ip, Math.max(result.get(ip) ?? 0, weight));
  return result;
}
