import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { GossipApi, GossipChange } from '../gossip/types.ts';
import type { Overlays } from '../overlay/overlays.ts';
import type { Records } from '../records/records.ts';
import type { NameDirectory } from './name-directory.ts';
import type { Sandbox } from './sandbox.ts';
import type { Wiring } from './wiring.ts';

interface Components {
  readonly gossip: GossipApi;
  readonly records: Records;
  readonly names: NameDirectory;
  readonly overlays: Overlays;
  readonly wiring: Wiring;
  readonly logger: Logger;
  readonly sandboxes: () => Iterable<Sandbox>;
}

/** Updates DNS names, load balancers and return routes from gossip. */
export class GossipFollower {
  readonly #components: Components;
  /** Incremented when gossip stops, which invalidates pending updates. */
  #stay = 0;
  #unsubscribes: (() => void)[] = [];

  constructor(components: Components) {
    this.#components = components;
  }

  start(): void {
    const { gossip, overlays } = this.#components;
    this.#unsubscribes = [
      gossip.subscribe((networkId, changes) => this.follow(networkId, changes)),
      // Return routes ignore the entries that arrive until then, and no other may follow.
      overlays.onSettled((networkId) => this.#syncClientRoutes(networkId)),
    ];
  }

  stop(): void {
    for (const unsubscribe of this.#unsubscribes.splice(0)) unsubscribe();
    this.forget();
  }

  /** Call when gossip stops, to discard the updates still being verified. */
  forget(): void {
    this.#stay += 1;
  }

  /**
   * Applies `changes` to a network's entries, or all entries if omitted. Unverified entries take effect once
   * they are verified.
   */
  follow(networkId: string, changes?: readonly GossipChange[]): void {
    const stay = this.#stay;
    // Without any change of entries, a node was added, moved or removed.
    const endpointsChanged = !changes?.length || changes.some(({ table }) => table === 'endpoints');
    const checking = this.#components.records.verify(networkId, changes);
    const apply = () => {
      this.#expedite(networkId, changes ?? []);
      this.#follow(networkId, endpointsChanged);
    };
    if (!checking) apply();
    else void checking.then(() => stay === this.#stay && apply());
  }

  /** A routed service's first task skips the batching on both sides, because requests wait for it. */
  #expedite(networkId: string, changes: readonly GossipChange[]): void {
    const { gossip, overlays, records } = this.#components;
    if (networkId !== overlays.ingress?.network.id) return;
    const urgent = changes.filter((change) => records.of(networkId).isSoleRoutedBackend(change));
    if (urgent.some(({ owner }) => owner === records.selfId)) gossip.expedite();
    if (urgent.length > 0) overlays.refreshRoutes(networkId);
  }

  #follow(networkId: string, endpointsChanged: boolean): void {
    const { names, overlays } = this.#components;
    const overlay = overlays.get(networkId);
    if (overlay && endpointsChanged) names.follow(overlay.network);
    void overlays.refresh(networkId);
    if (endpointsChanged) this.#syncClientRoutes(networkId);
  }

  #syncClientRoutes(ingressId: string): void {
    const { logger, overlays, sandboxes, wiring } = this.#components;
    if (ingressId !== overlays.ingress?.network.id || !overlays.ingress.settled) return;
    const addresses = wiring.ingressEndpoints(ingressId);
    for (const sandbox of sandboxes()) {
      const endpoint = sandbox.endpoints.get(ingressId);
      if (!endpoint || sandbox.clientRoutes === addresses) continue;
      wiring.syncClientRoutes(sandbox, endpoint, addresses).catch((error) => {
        if (!sandbox.endpoints.has(ingressId)) return; // It went meanwhile.
        const text = errorMessage(error);
        logger.error(
          { container: sandbox.id, error: text },
          'cannot update the ingress return routes',
        );
      });
    }
  }
}
