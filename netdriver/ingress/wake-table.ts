import type { GossipApi } from '../gossip/types.ts';
import type { Overlays } from '../overlay/overlays.ts';
import type { WakeSignal, WakeSignals } from '../proxy/types.ts';

const NO_VALUE = Uint8Array.of(1);

interface Components {
  readonly gossip: Pick<
    GossipApi,
    'put' | 'remove' | 'rows' | 'subscribe' | 'expedite' | 'networkPeers'
  >;
  readonly overlays: Pick<Overlays, 'ingress' | 'identity'>;
}

/** The signals as gossip entries `SIGNAL/SERVICE` of the ingress network. They need no grant: a member could as well send a request. */
export class WakeTable implements WakeSignals {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  publish(signal: WakeSignal, serviceIds: ReadonlySet<string>): void {
    const { gossip, overlays } = this.#components;
    const [networkId, self] = [overlays.ingress?.network.id, overlays.identity?.nodeId];
    if (!networkId || !gossip.networkPeers(networkId).some(({ nodeId }) => nodeId === self)) return;
    const own = this.read(signal, self);
    for (const id of own)
      if (!serviceIds.has(id)) gossip.remove(networkId, 'wakes', `${signal}/${id}`);
    const added = [...serviceIds].filter((id) => !own.has(id));
    for (const id of added) gossip.put(networkId, 'wakes', `${signal}/${id}`, NO_VALUE);
    if (added.length > 0) gossip.expedite();
  }

  read(signal: WakeSignal, onlyOwner?: string): Set<string> {
    const { gossip, overlays } = this.#components;
    const rows = gossip.rows(overlays.ingress?.network.id ?? '', 'wakes');
    return new Set(
      rows
        .filter(({ key, owner }) => key.startsWith(`${signal}/`) && (onlyOwner ?? owner) === owner)
        .map(({ key }) => key.slice(signal.length + 1)),
    );
  }

  onChange(listener: () => void): () => void {
    return this.#components.gossip.subscribe((_networkId, changes) => {
      if (changes.some(({ table }) => table === 'wakes')) listener();
    });
  }
}
