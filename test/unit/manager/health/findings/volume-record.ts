import { VolumeClaim } from '../../../../../proto/gen/swarm/objects.ts';

type Fields = Parameters<typeof VolumeClaim.fromPartial>[0];

/** By default the first generation of data that no other node has. */
export function volumeRecord(nodeId: string, volume: string, fields: Fields = {}): VolumeClaim {
  const id = `${nodeId}/${volume}`;
  const stamp = { id, generation: 1, ...fields.stamp };
  return VolumeClaim.fromPartial({ id, nodeId, volume, ...fields, stamp });
}
