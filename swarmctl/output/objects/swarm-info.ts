import type { ClusterInfo, SwarmInfo } from '../../../common/api/docker/objects.ts';
import { humanDuration } from '../../../common/formats/units.ts';

/** The part of `info` about the swarm. */
export function swarmLines(swarm: SwarmInfo): string[] {
  const lines = [`Swarm: ${swarm.LocalNodeState}`];
  const error = swarm.Error ? [` Error: ${swarm.Error}`] : [];
  if (['inactive', 'locked'].includes(swarm.LocalNodeState)) return [...lines, ...error];
  const addresses = (swarm.RemoteManagers ?? []).map(({ Addr }) => Addr).sort();
  return [
    ...lines,
    ` NodeID: ${swarm.NodeID}`,
    ...error,
    ` Is Manager: ${swarm.ControlAvailable}`,
    ...(swarm.Cluster && swarm.ControlAvailable ? clusterLines(swarm, swarm.Cluster) : []),
    ...versionLines(swarm),
    ` Node Address: ${swarm.NodeAddr}`,
    ...(addresses.length > 0
      ? [' Manager Addresses:', ...addresses.map((address) => `  ${address}`)]
      : []),
  ];
}

/** Docker and release 0.1.0 report none of these, and workers only those of the node. */
function versionLines(swarm: SwarmInfo): string[] {
  const facts = {
    'Feature Level': swarm.FeatureLevel,
    'Required Feature Level': swarm.RequiredFeatureLevel,
    'Node Version': swarm.NodeVersion,
    'Node Feature Level': swarm.NodeFeatureLevel,
  };
  return Object.entries(facts).flatMap(([name, value]) =>
    value === undefined ? [] : ` ${name}: ${value}`,
  );
}

function clusterLines(swarm: SwarmInfo, cluster: ClusterInfo): string[] {
  const { Orchestration, Raft, Dispatcher, CAConfig, EncryptionConfig } = cluster.Spec;
  const pools = cluster.DefaultAddrPool ?? [];
  const external = CAConfig.ExternalCAs ?? [];
  const duration = (nanoseconds = 0) => humanDuration(nanoseconds / 1e6);
  return [
    ` ClusterID: ${cluster.ID}`,
    ` Managers: ${swarm.Managers ?? 0}`,
    ` Nodes: ${swarm.Nodes ?? 0}`,
    ...(pools.length > 0 ? [` Default Address Pool: ${pools.join('  ')}`] : []),
    ...(cluster.SubnetSize ? [` SubnetSize: ${cluster.SubnetSize}`] : []),
    ...(cluster.DataPathPort ? [` Data Path Port: ${cluster.DataPathPort}`] : []),
    ...dataPathLines(cluster),
    ' Orchestration:',
    `  Task History Retention Limit: ${Orchestration.TaskHistoryRetentionLimit ?? 0}`,
    ' Raft:',
    `  Snapshot Interval: ${Raft.SnapshotInterval ?? 0}`,
    `  Number of Old Snapshots to Retain: ${Raft.KeepOldSnapshots ?? 0}`,
    `  Heartbeat Tick: ${Raft.HeartbeatTick ?? 0}`,
    `  Election Tick: ${Raft.ElectionTick ?? 0}`,
    ' Dispatcher:',
    `  Heartbeat Period: ${duration(Dispatcher.HeartbeatPeriod)}`,
    ' CA Configuration:',
    `  Expiry Duration: ${duration(CAConfig.NodeCertExpiry)}`,
    `  Force Rotate: ${CAConfig.ForceRotate ?? 0}`,
    ...(external.length > 0 ? ['  External CAs:'] : []),
    ...external.map(({ Protocol, URL }) => `    ${Protocol}: ${URL}`),
    ` Autolock Managers: ${EncryptionConfig.AutoLockManagers ?? false}`,
    ` Root Rotation In Progress: ${cluster.RootRotationInProgress ?? false}`,
  ];
}

function dataPathLines({ DataPathStatus: status }: ClusterInfo): string[] {
  if (!status) return [];
  const modes = { off: 'none', on: 'wireguard', receiving: 'switching', sending: 'switching' };
  return [
    ` Data Path Filter: ${status.Filter}`,
    ` Data Path Encryption: ${modes[status.Encryption]}`,
  ];
}
