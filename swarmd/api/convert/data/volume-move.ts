import type { VolumeMoveObject } from '../../../../common/api/data/volume-move.ts';
import {
  isCompletedOwner,
  nodeName,
  ownerName,
  phaseName,
  type ReadTx,
} from '../../../../manager/index.ts';
import type { VolumeMove, VolumeMoveProgress } from '../../../../proto/gen/swarm/objects.ts';
import { rfc3339 } from '../../http/time.ts';

export function volumeMoveToApi(tx: ReadTx, move: VolumeMove): VolumeMoveObject {
  const node = (ID: string) => ({ ID, Name: nodeName(tx, ID) });
  return {
    ID: move.id,
    CreatedAt: rfc3339(move.meta?.createdAt),
    UpdatedAt: rfc3339(move.meta?.updatedAt),
    Volumes: move.volumes,
    From: node(move.fromNodeId),
    To: node(move.toNodeId),
    Phase: phaseName(move),
    Slots: move.slots.filter((owner) => !isCompletedOwner(tx, owner)).map(ownerName),
    ...(move.progress ? { Progress: progressToApi(move.progress) } : {}),
    ...(move.error ? { Error: move.error } : {}),
    NeedsCleanup: move.needsCleanup,
  };
}

function progressToApi(progress: VolumeMoveProgress): NonNullable<VolumeMoveObject['Progress']> {
  return {
    ...(progress.pass ? { Pass: progress.pass } : {}),
    Volume: progress.volume,
    Bytes: progress.bytes,
    TotalBytes: progress.totalBytes,
    Files: progress.files,
    TotalFiles: progress.totalFiles,
  };
}
