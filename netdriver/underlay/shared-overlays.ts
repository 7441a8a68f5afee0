import { outerMtu } from '../../common/net/overlay-mtu.ts';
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
  return overlays.list().map(({ network }) => ({
    networkId: network.id,
    outerMtu: outerMtu(network),
    peers: new Map([...records.of(network.id).peerNodes()].filter(([nodeId]) => nodeId !== self)),
  }));
}
