import { outerMtu } from '../../common/cluster/overlay-mtu.ts';
import type { Overlays } from '../overlay/overlays.ts';
import type { Records } from '../records/records.ts';
import type { SharedOverlay } from './path-watch.ts';

/** The overlays of this node, with the others that have them. */
export function sharedOverlays(components: {
  readonly overlays: Overlays;
  readonly records: Records;
}): SharedOverlay[] {
  const { overlays, records } = components;
  const self = overlays.identity?.nodeId;
  return overlays.list().map((overlay) => {
    const { network } = overlay;
    const peers = new Map([...records.of(network.id).peerNodes()].filter(([id]) => id !== self));
    // Every node has the ingress network, and any other overlay only for a container.
    const activePeers = (): Iterable<string> => {
      if (overlay !== overlays.ingress) return peers.keys();
      const tasks = records.lingeringEndpoints(network.id).filter(({ record }) => record.taskId);
      const owners = new Set(tasks.map(({ owner }) => owner));
      return [...peers.keys()].filter((id) => owners.has(id) || owners.has(self ?? ''));
    };
    return { networkId: network.id, outerMtu: outerMtu(network), peers, activePeers };
  });
}
