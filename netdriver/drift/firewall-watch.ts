import { outerPort } from '../../common/cluster/data-path-ports.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import type { MemberFilter } from '../data-path/member-filter.ts';
import type { GossipApi } from '../gossip/types.ts';
import { HOST, isKernelError, type Kernel, type Netns } from '../kernel/types.ts';
import type { Esp } from '../overlay/esp.ts';
import type { Overlays } from '../overlay/overlays.ts';
import {
  NamespaceWatch,
  type NamespaceWatchComponents,
  type Reconciled,
} from '../reconcile/namespace-watch.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import { firewallWarnings, requiredTraffic } from './firewall-warnings.ts';

interface Components extends NamespaceWatchComponents {
  readonly kernel: Kernel;
  readonly gossip: GossipApi;
  readonly firewall: HostFirewall;
  readonly overlays: Overlays;
  readonly esp: Esp;
  readonly filter: Pick<MemberFilter, 'repair'>;
  readonly sandboxes: () => Iterable<Sandbox>;
}

/**
 * Reconciles our nftables rules in every namespace. A firewall loaded later may flush the ruleset or block
 * forwarding.
 */
export class FirewallWatch extends NamespaceWatch {
  readonly #components: Components;
  #warnings: readonly string[] = [];

  constructor(components: Components) {
    super(components, {
      changes: (namespaces) => components.kernel.firewallChanges(namespaces),
      guarded: () => this.#guarded(),
    });
    this.#components = components;
  }

  /** Required traffic that foreign chains drop, and the rules to add. */
  get warnings(): readonly string[] {
    return this.#warnings;
  }

  #guarded(): Reconciled[] {
    const { esp, filter, firewall, overlays, sandboxes } = this.#components;
    const host = async () => {
      const repairs = await firewall.repair();
      this.#judgeOthers();
      return repairs;
    };
    return [
      table(HOST, () => filter.repair()),
      { namespaces: [HOST], repair: host },
      table(HOST, () => esp.repairRules()),
      ...overlays
        .list()
        .flatMap(({ balancer, devices }) => [
          table(devices.netns, () => devices.repairRules()),
          ...(balancer
            ? [table(balancer.sandbox.netns, () => balancer.sandbox.repairRules())]
            : []),
        ]),
      ...[...sandboxes()].flatMap((sandbox) => {
        const { rules, netns, config } = sandbox;
        // A container with NET_ADMIN could add so many rules that reading them would stall the daemon.
        if (!rules || config.configuresNetwork) return [];
        const repair = async () => {
          const damage = await rules.repair();
          if (damage) await this.#components.kernel.deleteUntranslatedFlows(netns);
          return damage;
        };
        return [table(netns, repair)];
      }),
    ];
  }

  #judgeOthers(): void {
    const { kernel, gossip, firewall, overlays, logger } = this.#components;
    const { identity } = overlays;
    const dataPath = overlays.dataPathPort;
    const ports = identity && {
      gossip: Number(identity.gossipListen.split(':').at(-1)),
      dataPath,
      isIpv6: identity.dataPathAddr.includes(':'),
      ...(overlays.hasEncrypted('esp') ? { esp: outerPort('esp', dataPath) } : {}),
      ...(overlays.hasEncrypted('wireguard')
        ? { wireguard: outerPort('wireguard', dataPath) }
        : {}),
    };
    const needs = requiredTraffic({
      ...kernel.state(HOST),
      bridges: firewall.bridges,
      ...(ports && gossip.members().length > 1 ? { swarm: ports } : {}),
    });
    const warnings = firewallWarnings(needs, kernel.droppingChains(HOST, needs));
    for (const warning of warnings) if (!this.#warnings.includes(warning)) logger.warn(warning);
    this.#warnings = warnings;
  }
}

function table(netns: Netns, repair: () => Promise<string | undefined>): Reconciled {
  return {
    namespaces: [netns],
    repair: async () => {
      try {
        const what = await repair();
        return what ? [{ kind: 'nftables', what, netns }] : [];
      } catch (error) {
        // The namespace was removed meanwhile.
        if (isKernelError(error, 'ENOENT')) return [];
        throw error;
      }
    },
  };
}
