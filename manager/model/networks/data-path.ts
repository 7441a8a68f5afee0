import { isDeepStrictEqual } from 'node:util';
import { DATA_PATH_FEATURE_LEVEL } from '../../../common/api/cluster/data-path.ts';
import { modeInEffect, stepTowards, targetOf } from '../../../common/cluster/data-path.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import {
  type DataPath,
  DataPathObstacle,
  EncryptionStage,
} from '../../../proto/gen/swarm/data_path.ts';
import type { Cluster, Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';

/** Whether some node may still lack the mode of the spec. */
export function isSwitching({ dataPath, spec }: Cluster): boolean {
  const step = stepTowards(modeInEffect(dataPath), targetOf(spec?.dataPath));
  return step !== undefined || (dataPath?.isSwitching ?? false);
}

/** The nodes that take part in a switch. One that is down gets the current mode when it returns. */
export function switchingNodes(tx: ReadTx): Node[] {
  return [...tx.all('node')].filter(
    ({ description, status }) => description?.gossipPeerId && status?.state !== NodeState.DOWN,
  );
}

/** The nodes that have not applied the current mode, or are not ready for the next. */
export function awaitedNodes(tx: ReadTx, { dataPath }: Cluster): Node[] {
  // A node that has failed to leave plaintext does not hold up the way back.
  const isBack =
    modeInEffect(dataPath).encryption === EncryptionStage.RECEIVING &&
    dataPath?.next?.encryption === EncryptionStage.OFF;
  return switchingNodes(tx).filter(({ dataPathReport: report, description }) => {
    if ((levelOf(description) ?? 0) < DATA_PATH_FEATURE_LEVEL) return false;
    if (!report || report.serial !== dataPath?.serial) return true;
    return report.obstacle !== DataPathObstacle.NONE && !isBack;
  });
}

/** What to tell the nodes next; undefined if nothing changes now. */
export function advanceDataPath(tx: ReadTx, cluster: Cluster): DataPath | undefined {
  const { dataPath, spec } = cluster;
  const [mode, target] = [modeInEffect(dataPath), targetOf(spec?.dataPath)];
  const next = stepTowards(mode, target);
  const serial = (dataPath?.serial ?? 0) + 1;
  if (!isDeepStrictEqual(next, dataPath?.next)) return { mode, next, serial, isSwitching: true };
  if (!dataPath?.isSwitching || awaitedNodes(tx, cluster).length > 0) return undefined;
  if (!next) return { ...dataPath, isSwitching: false };
  return { mode: next, next: stepTowards(next, target), serial, isSwitching: true };
}
