import type { DataPathStatus, WaitingNode } from '../../../../common/api/cluster/data-path.ts';
import { DATA_PATH_FEATURE_LEVEL } from '../../../../common/api/cluster/data-path.ts';
import { modeInEffect, sendsEncrypted } from '../../../../common/cluster/data-path.ts';
import { outerPort } from '../../../../common/cluster/data-path-ports.ts';
import { isPublicAddress } from '../../../../common/net/public-address.ts';
import { DataPathObstacle, EncryptionStage } from '../../../../proto/gen/swarm/data_path.ts';
import type { Cluster, Node } from '../../../../proto/gen/swarm/objects.ts';
import { awaitedNodes, isSwitching, switchingNodes } from '../../../model/networks/data-path.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import type { ReadTx } from '../../../store/types.ts';
import { listOf } from '../describe.ts';

const STAGES: readonly DataPathStatus['Encryption'][] = ['off', 'receiving', 'sending', 'on'];

export function dataPathStatus(tx: ReadTx, cluster: Cluster): DataPathStatus {
  const { isFiltered, encryption } = modeInEffect(cluster.dataPath);
  const Filter = isFiltered ? 'enforce' : 'report';
  const Encryption = STAGES[encryption] ?? 'off';
  if (!isSwitching(cluster)) return { Filter, Encryption };
  const Waiting = awaitedNodes(tx, cluster).map((node) => waiting(tx, cluster, node));
  // The last stage is told before all nodes have it.
  const mayLag = Encryption === 'on' && Waiting.length > 0;
  return { Filter, Encryption: mayLag ? 'sending' : Encryption, Waiting };
}

function waiting(tx: ReadTx, cluster: Cluster, node: Node): WaitingNode {
  const { id: NodeID, dataPathReport } = node;
  const report = dataPathReport?.serial === cluster.dataPath?.serial ? dataPathReport : undefined;
  const name = nodeName(tx, NodeID);
  const peers = listOf(report?.peerIds ?? [], (id) => nodeName(tx, id));
  const port = `${portOf(cluster, cluster.dataPath?.next?.encryption)}/udp`;
  const open = `Allow ${port} between the nodes, also in the provider's firewall.`;
  const because = (Reason: WaitingNode['Reason'], Message: string) => ({ NodeID, Reason, Message });
  switch (report?.obstacle) {
    case DataPathObstacle.FAILED:
      return because('failed', `${name} cannot switch: ${report.error}`);
    case DataPathObstacle.PORT_BLOCKED:
      return because('port-blocked', `${name} receives nothing on ${port} from ${peers}. ${open}`);
    case DataPathObstacle.NO_HANDSHAKE:
      return because('no-handshake', `${name} gets no WireGuard reply from ${peers}. ${open}`);
    case DataPathObstacle.UNKNOWN_SOURCE:
      return because(
        'unknown-source',
        `${name} would drop the VXLAN of ${peers}, which arrives from another address, as after NAT. ` +
          'Remove the translation, or use "--data-path-encryption wireguard", which needs no filter.',
      );
    default:
      return because('pending', `${name} has not reported yet.`);
  }
}

/** The UDP port to which nodes send overlay traffic at a stage, by default the current one. */
export function portOf(
  { dataPath, vxlanUdpPort }: Cluster,
  stage = modeInEffect(dataPath).encryption,
): number {
  return outerPort(sendsEncrypted(stage) ? 'wireguard' : undefined, vxlanUdpPort);
}

/** For `info`: a switch that is held up, and what leaves the overlays open to non-members. */
export function dataPathWarnings(tx: ReadTx): string[] {
  const [cluster] = tx.all('cluster');
  if (!cluster || !supportsLevel(tx, DATA_PATH_FEATURE_LEVEL)) return [];
  const { Waiting = [] } = dataPathStatus(tx, cluster);
  const stuck = Waiting.find(({ Reason }) => Reason !== 'pending');
  if (stuck) return [`the switch of the data path waits: ${stuck.Message}`];
  const { isFiltered, encryption } = modeInEffect(cluster.dataPath);
  if (isSwitching(cluster) || encryption !== EncryptionStage.OFF) return [];
  const nodes = switchingNodes(tx);
  const senders = [...new Set(nodes.flatMap(({ vxlanSenders }) => vxlanSenders?.ips ?? []))];
  const isPublic = nodes.some(({ description }) =>
    isPublicAddress(description?.dataPathAddr ?? ''),
  );
  const warnings: string[] = [];
  if (!isFiltered && (isPublic || senders.length > 0)) {
    const seen =
      senders.length > 0 ? `; ${listOf(senders, String)} sent some in the last hour` : '';
    warnings.push(
      `nodes accept VXLAN packets from non-members${seen}. Drop them with "swarmctl swarm update --data-path-filter enforce".`,
    );
  }
  if (isPublic && nodes.length > 1) {
    warnings.push(
      'overlay traffic, including that of routes after TLS has ended, crosses public addresses unencrypted. ' +
        `Allow ${portOf(cluster, EncryptionStage.ON)}/udp between the nodes, and run "swarmctl swarm update --data-path-encryption wireguard".`,
    );
  }
  return warnings;
}
