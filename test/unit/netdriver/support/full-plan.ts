import { BalancerRules } from '../../../../netdriver/balancer/rules.ts';
import type { BalancerPlan, PlanChange } from '../../../../netdriver/balancer/types.ts';
import { unpaced } from '../../../../netdriver/base/steps.ts';
import { type HostBridge, hostRuleset } from '../../../../netdriver/bridge/host-rules.ts';
import { type HostPort, portsPart } from '../../../../netdriver/bridge/port-rules.ts';
import type { Family } from '../../../../netdriver/kernel/nftables/rule-text.ts';
import type { Ruleset, RulesetPart } from '../../../../netdriver/kernel/nftables/ruleset.ts';
import { locatePeers, type PeerState, peerState } from '../../../../netdriver/overlay/peers.ts';

/** A whole plan as a change, as if all of it were one service. */
export function asChange(plan: BalancerPlan): PlanChange {
  return { base: plan, services: new Map([['all', plan]]) };
}

/** The whole table of a load balancer. */
export function balancerRuleset(
  plan: BalancerPlan,
  { byIpvs = false, family = 'ip' as Family } = {},
): Ruleset {
  const rules = new BalancerRules({ byIpvs });
  rules.set('all', plan);
  return withParts(
    rules.rulesets(plan).find((one) => one.family === family) as Ruleset,
    unpaced(rules.takeParts()).values(),
  );
}

/** The whole table of the host. */
export function wholeHostRuleset(
  { bridges, ports }: { bridges: readonly HostBridge[]; ports: readonly HostPort[] },
  family: Family = 'ip',
): Ruleset {
  const part = portsPart(ports, family);
  const filledMaps = new Set(Object.keys(part?.elements ?? {}));
  return withParts(hostRuleset({ bridges, filledMaps }, family), [part]);
}

/** The entries for all peers of a network. */
export function planPeers(...[network, rows, local]: Parameters<typeof locatePeers>): PeerState {
  return peerState(network, locatePeers(network, rows, local));
}

function withParts(ruleset: Ruleset, all: Iterable<RulesetPart | undefined>): Ruleset {
  const parts = [...all].flatMap((part) => (part?.family === ruleset.family ? [part] : []));
  const maps = Object.entries(ruleset.maps).map(([name, { type, elements }]) => [
    name,
    { type, elements: Object.assign({}, elements, ...parts.map((part) => part.elements[name])) },
  ]);
  const chains = Object.assign({}, ruleset.chains, ...parts.map((part) => part.chains));
  return { ...ruleset, maps: Object.fromEntries(maps), chains };
}
