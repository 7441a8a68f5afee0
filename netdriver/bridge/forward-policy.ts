import { isDeviceName } from '../../common/docker/networks/network-options.ts';
import { device, type Family, type RuleText, rule } from '../kernel/nftables/rule-text.ts';
import type { Link } from '../kernel/types.ts';
import type { EnabledForwarding } from './ip-forwarding.ts';

/** The port kinds of containers and virtual machines. */
const GUEST_PORTS = ['veth', 'tun'];

/** A bridge on the host that is not ours. */
export interface ForeignBridge {
  readonly name: string;
  /** It connects only containers or VMs, as docker0 and virbr0 do, and is no uplink of the host. */
  readonly isForGuests: boolean;
}

export interface ForwardPolicy {
  readonly restricted: EnabledForwarding;
  readonly foreignBridges: readonly ForeignBridge[];
}

export function foreignBridges(links: readonly Link[], ours: readonly string[]): ForeignBridge[] {
  return links
    .filter(({ kind, name }) => kind === 'bridge' && !ours.includes(name) && isDeviceName(name))
    .map(({ index, name }) => {
      const ports = links.filter(({ master }) => master === index);
      return { name, isForGuests: ports.every(({ kind }) => GUEST_PORTS.includes(kind)) };
    });
}

/**
 * The last rules of the forward chain where the daemon enabled forwarding. A drop is final in nftables, so
 * they spare other software that found forwarding on and relies on it.
 */
export function forwardPolicyRules(policy: ForwardPolicy | undefined, family: Family): RuleText[] {
  const forwarding = policy?.restricted[family];
  if (!forwarding) return [];
  const foreign = policy.foreignBridges.flatMap(({ isForGuests, name }) => {
    const bridge = device(name);
    if (isForGuests) return [rule`iifname ${bridge} accept`, rule`oifname ${bridge} accept`];
    // With br_netfilter, frames that are merely bridged pass this chain too.
    return [rule`iifname ${bridge} oifname ${bridge} accept`];
  });
  return [
    rule`iifname @bridges accept`,
    rule`oifname @bridges accept`,
    ...forwarding.filter(isDeviceName).map((name) => rule`iifname ${device(name)} accept`),
    ...foreign,
    rule`drop`,
  ];
}
