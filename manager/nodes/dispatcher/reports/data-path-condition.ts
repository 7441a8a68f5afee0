import { isDeepStrictEqual } from 'node:util';
import { DATA_PATH_FEATURE_LEVEL } from '../../../../common/api/cluster/data-path.ts';
import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { forbidden } from '../../../../common/base/errors.ts';
import { levelOf } from '../../../../common/cluster/feature-level.ts';
import { DATA_PATH_LIMITS } from '../../../../common/limits/data-path.ts';
import { parseIp } from '../../../../common/net/cidr.ts';
import type { IpAddresses } from '../../../../proto/gen/swarm/data_path.ts';
import type { HeartbeatRequest } from '../../../../proto/gen/swarm/dispatcher.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import type { NodeDescription } from '../../../../proto/gen/swarm/types.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import type { ReadTx } from '../../../store/types.ts';

/** The node, if its progress in a switch has changed. */
export function withDataPathReport(
  tx: ReadTx,
  node: Node,
  { dataPathReport: reported }: Partial<HeartbeatRequest>,
): Node | undefined {
  if (!reported) return undefined;
  const dataPathReport = {
    ...reported,
    peerIds: reported.peerIds.slice(0, DATA_PATH_LIMITS.peers.max),
    error: abbreviate(reported.error, DATA_PATH_LIMITS.error.max),
  };
  if (isDeepStrictEqual(dataPathReport, node.dataPathReport)) return undefined;
  return supportsLevel(tx, DATA_PATH_FEATURE_LEVEL) ? { ...node, dataPathReport } : undefined;
}

/** The node, if the non-members that send it VXLAN have changed. */
export function withVxlanSenders(
  tx: ReadTx,
  node: Node,
  report: Partial<HeartbeatRequest>,
): Node | undefined {
  const vxlanSenders = validAddresses(report.vxlanSenders, DATA_PATH_LIMITS.senders.max);
  if (isDeepStrictEqual(vxlanSenders, node.vxlanSenders)) return undefined;
  return supportsLevel(tx, DATA_PATH_FEATURE_LEVEL) ? { ...node, vxlanSenders } : undefined;
}

/** At most `max` of the IP addresses that a node has reported; undefined for none. */
export function validAddresses(
  reported: IpAddresses | undefined,
  max: number,
): IpAddresses | undefined {
  const ips = reported?.ips.slice(0, max).filter((ip) => parseIp(ip) && !ip.includes('%')) ?? [];
  return ips.length > 0 ? { ips } : undefined;
}

/** Throws SWM_PERMISSION_DENIED for a node that would send plaintext, and reach no other. */
export function checkCanEncrypt(tx: ReadTx, node: Node, description: NodeDescription): void {
  const [cluster] = tx.all('cluster');
  if (!cluster?.spec?.dataPath?.isEncrypted) return;
  const isOld = (levelOf(description) ?? 0) < DATA_PATH_FEATURE_LEVEL;
  if (!isOld && description.wireguardKey.length > 0) return;
  const lack = isOld
    ? 'its release cannot: upgrade it'
    : 'its kernel lacks WireGuard: install the wireguard module, and restart swarmd';
  throw forbidden(
    `node ${node.id} was not registered: this swarm encrypts its data path, and ${lack}`,
  );
}
