import type { DataPathSpec, DataPathStatus } from '../../../../common/api/cluster/data-path.ts';
import type { ClusterInfo, NodeObject } from '../../../../common/api/docker/objects.ts';
import { FEATURE_LEVEL, VERSION } from '../../../../common/base/version.ts';
import { type Facts, parseFacts } from '../../../../swarmctl/cluster/provision/facts/facts.ts';
import {
  type Cluster,
  FOUNDERS_LABEL,
  foundersLabel,
} from '../../../../swarmctl/cluster/provision/plan/membership.ts';
import type { Role } from '../../../../swarmctl/cluster/provision/plan/plan.ts';

/** A fresh, suitable machine. `lines` are script output, and take precedence. */
export function fresh(n: number, ...lines: string[]): Facts {
  const defaults = [
    ...['os debian', 'os-version 12', 'kernel Linux 6.1.0-18-amd64', 'architecture amd64'],
    ...[`hostname vm${n}`, `machine-id m${n}`, `instance i${n}`, 'has apt-get perl systemd'],
    ...['disk /var/lib 9000000', 'memory 2000000 kB', 'cgroups cpu,cpuacct memory pids'],
  ];
  return {
    ...parseFacts([...lines, ...defaults].join('\n')),
    name: `vm${n}`,
    user: 'root',
    sshAddress: '',
    sshPort: 22,
    clock: { offsetMs: 0, errorMs: 500 },
    info: undefined,
    isInDockerSwarm: false,
  };
}

export function installed(facts: Facts, LocalNodeState = 'inactive'): Facts {
  const NodeID = LocalNodeState === 'inactive' ? '' : `id-${facts.name}`;
  const Swarm = { NodeID, NodeAddr: '', LocalNodeState, ControlAvailable: false };
  return {
    ...facts,
    package: { version: VERSION, isConfigured: true },
    has: new Set([...facts.has, 'buildah', 'swarmd', 'daemon'] as const),
    info: { ID: '', Name: facts.hostname, Swarm },
  };
}

export function node({ name, hostname }: Facts, Role: Role, EngineVersion = VERSION): NodeObject {
  return {
    ID: `id-${name}`,
    Spec: { Role },
    Status: { State: 'ready' },
    Description: { Hostname: hostname, Engine: { EngineVersion } },
  } as NodeObject;
}

export function clusterOf(nodes: readonly NodeObject[], founders?: readonly Facts[]): Cluster {
  const Labels: Record<string, string> = founders
    ? { [FOUNDERS_LABEL]: foundersLabel(founders) }
    : {};
  return { info: { Spec: { Labels }, DataPathPort: 4789 } as ClusterInfo, nodes };
}

/** The first three members are managers. Each advertises its first address. */
export function runningCluster(
  members: readonly Facts[],
  DataPath: DataPathSpec = {},
  status: Partial<DataPathStatus> = {},
  FeatureLevel = FEATURE_LEVEL,
): Cluster {
  const nodes = members.map((facts, index): NodeObject => {
    const base = node(facts, index < 3 ? 'manager' : 'worker');
    const Addr = facts.addresses[0]?.ip ?? '';
    return {
      ...base,
      Status: { State: 'ready', Addr },
      Description: { ...base.Description, Engine: { FeatureLevel } },
      ...(index < 3 && { ManagerStatus: { Reachability: 'reachable', Addr: `${Addr}:2377` } }),
    };
  });
  const { info } = clusterOf(nodes);
  const DataPathStatus: DataPathStatus = { Filter: 'report', Encryption: 'off', ...status };
  return { nodes, info: { ...info, Spec: { ...info.Spec, DataPath }, DataPathStatus } };
}
