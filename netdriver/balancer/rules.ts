import { isDeepStrictEqual } from 'node:util';
import type { Steps } from '../../common/async/time-slices.ts';
import { Contributions } from '../base/contributions.ts';
import { DirtyKeys } from '../base/dirty-keys.ts';
import { mix } from '../base/hash.ts';
import { eachOf } from '../base/steps.ts';
import type { Ruleset, RulesetPart } from '../kernel/nftables/ruleset.ts';
import {
  type Bucket,
  baseRuleset,
  bucketPart,
  rulesOf,
  type Selector,
  targetsOf,
} from './nftables.ts';
import type { BalancerPlan } from './types.ts';

/** The nftables tables of a load balancer, as a part per target and a part per bucket. */
export class BalancerRules {
  readonly #byIpvs: boolean;
  readonly #targets = new Contributions<RulesetPart>();
  readonly #buckets = new Contributions<{ bucket: Bucket; selectors: Selector[] }>();
  /** By bucket: what its chain was last made from, and how often that has changed. */
  readonly #chains = new Map<string, { selectors: readonly Selector[]; rewrites: number }>();
  readonly #dirty = new DirtyKeys();
  /** The services that publish ports. */
  readonly #publishing = new Set<string>();

  constructor(init: { byIpvs: boolean }) {
    this.#byIpvs = init.byIpvs;
  }

  /** Replaces or removes the plan of a service. Throws for an invalid address, and then changes nothing. */
  set(serviceId: string, plan: BalancerPlan | undefined): void {
    const targets = [
      ...(plan ? targetsOf(plan, 'ip', this.#byIpvs) : []),
      ...(plan?.ipv6 ? targetsOf(plan.ipv6, 'ip6', this.#byIpvs) : []),
    ];
    const buckets = new Map<string, { bucket: Bucket; selectors: Selector[] }>();
    for (const target of targets) {
      for (const bucket of target.buckets) {
        const id = `${bucket.family} ${bucket.chain}`;
        const own = buckets.get(id) ?? { bucket, selectors: [] };
        own.selectors.push(target.selector);
        buckets.set(id, own);
      }
    }
    const parts = new Map(targets.map(({ id, part }) => [id, part]));
    this.#dirty.add(this.#targets.set(serviceId, parts));
    this.#dirty.add(this.#buckets.set(serviceId, buckets));
    if (plan?.ports.length) this.#publishing.add(serviceId);
    else this.#publishing.delete(serviceId);
  }

  rulesets(base: BalancerPlan): Ruleset[] {
    const hasPorts = this.#publishing.size > 0;
    const ipv6 = base.ipv6 ? [baseRuleset(base.ipv6, 'ip6', hasPorts)] : [];
    return [baseRuleset(base, 'ip', hasPorts), ...ipv6];
  }

  /** The parts that changed since the previous call; undefined for those that are gone. */
  *takeParts(): Steps<Map<string, RulesetPart | undefined>> {
    const parts = new Map<string, RulesetPart | undefined>();
    yield* eachOf(this.#dirty.take(), (id) =>
      parts.set(id, this.#targets.get(id).at(-1) ?? this.#bucket(id)),
    );
    return parts;
  }

  /**
   * A rewrite of the chain resets the counters of all its targets, so each rewrite starts them at other slots.
   * Otherwise a quiet service next to a flapping one would only ever use its first backend.
   */
  #bucket(id: string): RulesetPart | undefined {
    const all = this.#buckets.get(id);
    if (!all[0]) {
      this.#chains.delete(id);
      return undefined;
    }
    const old = this.#chains.get(id) ?? { selectors: [], rewrites: 0 };
    const selectors = keepingOrder(
      old.selectors,
      all.flatMap((one) => one.selectors),
    );
    const isAppended = isDeepStrictEqual(old.selectors, selectors.slice(0, old.selectors.length));
    const rewrites = old.rewrites + (isAppended ? 0 : 1);
    this.#chains.set(id, { selectors, rewrites });
    // Hashed, because a counter could keep step with a periodic change.
    const rules = selectors.flatMap((selector) => rulesOf(selector, mix(rewrites)));
    return bucketPart(all[0].bucket, rules);
  }
}

/** New targets go last, so that adding one leaves the other rules of its chain in place. */
function keepingOrder(old: readonly Selector[], next: readonly Selector[]): Selector[] {
  const positions = new Map(old.map(({ draw }, position) => [draw, position]));
  const positionOf = ({ draw }: Selector) => positions.get(draw) ?? old.length;
  return next.toSorted((a, b) => positionOf(a) - positionOf(b) || (a.draw < b.draw ? -1 : 1));
}
