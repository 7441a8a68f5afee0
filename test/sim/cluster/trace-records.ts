import { ownerName } from '../../../manager/model/volumes/claims.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { type VolumeStamp, VolumeStamp_State } from '../../../proto/gen/swarm/volumes.ts';
import type { SimCluster } from './sim-cluster.ts';

/** Adds each change of a volume record to the trace. */
export function traceRecords({ storeOracle, world }: SimCluster): void {
  storeOracle.onCommit((_tx, changes) => {
    for (const { kind, type, object } of changes) {
      if (kind === 'claim') world.log('-', 'record', `${type} ${describeRecord(object)}`);
    }
  });
}

function describeRecord(claim: VolumeClaim): string {
  const { id, stamp, desiredStamp, owners, formerOwners, tentative } = claim;
  const flags = Object.entries(claim).flatMap(([key, value]) => (value === true ? key : []));
  const stamps = [stamp, desiredStamp].flatMap((one) => (one ? describeStamp(one) : []));
  const slots = `owners=${owners.map(ownerName)} former=${formerOwners.map(ownerName)}`;
  return [id, stamps.join(' -> '), slots, `tentative=${tentative.length}`, ...flags].join(' ');
}

function describeStamp({ id, generation, state, users, lineage }: VolumeStamp): string {
  const counts = lineage ? ` snapshots=${lineage.snapshots} full=${lineage.lastFull}` : '';
  return `${id.slice(0, 4)}@${generation}${counts} ${VolumeStamp_State[state]} [${users.map(ownerName)}]`;
}
