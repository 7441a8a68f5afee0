import { DATA_PATH_FEATURE_LEVEL } from '../../../../common/api/cluster/data-path.ts';
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { isPublicAddress } from '../../../../common/net/public-address.ts';
import type { Cluster } from '../plan/membership.ts';
import { type Problem, warning } from '../plan/problem.ts';

const ENCRYPT = '`swarmctl swarm update --data-path-encryption wireguard`';
const ENFORCE = '`swarmctl swarm update --data-path-filter enforce`';

/** The setting, which the nodes may not have reached yet. */
export function isEncrypted({ info }: Cluster): boolean {
  return info.Spec.DataPath?.Encryption === 'wireguard';
}

/** Only `on` means that no plain VXLAN is sent or accepted. */
export function encryptionState({ info }: Cluster): string {
  return info.DataPathStatus?.Encryption ?? 'off';
}

export function hasVxlanFilter(node: NodeObject): boolean {
  return (node.Description.Engine.FeatureLevel ?? 0) >= DATA_PATH_FEATURE_LEVEL;
}

/** For a command that has not probed the network. */
export function dataPathWarnings(cluster: Cluster): Problem[] {
  const isPublic = cluster.nodes.some(({ Status }) => isPublicAddress(Status.Addr));
  const cleartext = isPublic && !isEncrypted(cluster) ? [cleartextWarning(cluster)] : [];
  return [...cleartext, ...settingWarnings(cluster)];
}

/** `cluster` is undefined if it has yet to be created. */
export function cleartextWarning(cluster: Cluster | undefined): Problem {
  const exposure =
    "Anyone on the path can read it, including the requests of routes, whose TLS ends at the entry node. Packets with a member's forged source address can enter overlay networks.";
  const remedy = cluster
    ? `To encrypt it, run ${whenUpgraded(cluster, ENCRYPT)}.`
    : 'Fix what prevents WireGuard, or choose a private network with --advertise-addr. To accept this, create the cluster with --data-path-encryption none.';
  const text = `traffic between nodes ${cluster ? 'is' : 'would be'} unencrypted on public addresses`;
  return warning('', text, `${exposure} ${remedy}`);
}

/** A filter that only reports, and a switch that is not complete. */
export function* settingWarnings(cluster: Cluster): Iterable<Problem> {
  const { info, nodes } = cluster;
  if (encryptionState(cluster) === 'on') return;
  if (isEncrypted(cluster)) {
    const causes = (info.DataPathStatus?.Waiting ?? []).slice(0, 4).map(({ Message }) => Message);
    const text = ['the switch to an encrypted data path is not complete', ...causes].join('\n');
    const command = whenUpgraded(cluster, ENCRYPT);
    yield warning('', text, `To follow it, run ${command}.`);
  }
  if (info.DataPathStatus?.Filter === 'enforce') return;
  const verb = nodes.every(hasVxlanFilter) ? 'only reported' : 'accepted';
  const remedy = `Any host that reaches ${info.DataPathPort}/udp can send packets into overlay networks. To drop them, run ${whenUpgraded(cluster, ENFORCE)}.`;
  yield warning('', `VXLAN packets from non-members are ${verb}`, remedy);
}

function whenUpgraded({ nodes }: Cluster, command: string): string {
  return nodes.every(hasVxlanFilter) ? command : `${command} once all nodes are upgraded`;
}
