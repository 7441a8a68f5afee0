// What an import knows about both swarms. Surveys fill it, and the planner reads nothing else.
import type { VolumeStatus } from '../../../common/api/data/cluster-volumes.ts';
import type {
  ClusterInfo,
  Driver,
  NetworkObject,
  NodeObject,
  ServiceObject,
  TaskObject,
} from '../../../common/api/docker/objects.ts';

export type StringMap = Readonly<Record<string, string>>;
export type FileKind = 'secret' | 'config';

/** All state of an import is in these labels, so any machine can resume it. */
export const LABELS = {
  /** At the target: the ID of the source swarm or secret; `SWARM/NODE/NAME` for a volume. */
  origin: 'swarmctl.import.origin',
  /** On a target node: the IDs of the source nodes that it replaces. */
  nodes: 'swarmctl.import.nodes',
  /** On a source service: its `StopRecord`. */
  stopped: 'swarmctl.import.stopped',
  /** On a source mount that gives a restarted service its anonymous volume back. */
  anonymous: 'swarmctl.import.anonymous',
  helper: 'swarmctl.import.helper',
} as const;

export interface FileObject {
  readonly ID: string;
  readonly Spec: {
    readonly Name: string;
    readonly Labels?: StringMap | null;
    readonly Data?: string;
    readonly Templating?: Driver;
    readonly Driver?: Driver;
  };
}

export interface Volume {
  readonly Name: string;
  readonly Driver: string;
  readonly Labels?: StringMap | null;
  readonly Options?: StringMap | null;
  readonly Status?: Pick<VolumeStatus, 'Users'>;
}

export interface Container {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly ImageID: string;
  readonly State: string;
  readonly Labels: StringMap | null;
  readonly Mounts:
    | readonly {
        readonly Type: string;
        readonly Name?: string;
        readonly Destination: string;
        readonly RW: boolean;
      }[]
    | null;
}

export interface SwarmObjects {
  readonly cluster: Pick<ClusterInfo, 'ID' | 'DefaultAddrPool' | 'SubnetSize'>;
  readonly nodes: readonly NodeObject[];
  readonly services: readonly ServiceObject[];
  readonly networks: readonly NetworkObject[];
  readonly secret: readonly FileObject[];
  readonly config: readonly FileObject[];
}

export interface SourceImage {
  readonly id: string;
  /** A node that has it. */
  readonly nodeId: string;
  readonly architecture: string;
  readonly volumes: readonly string[];
  readonly repoDigests: readonly string[];
}

export interface Source extends SwarmObjects {
  readonly tasks: readonly TaskObject[];
  /** By node ID. */
  readonly engines: ReadonlyMap<
    string,
    { readonly volumes: readonly Volume[]; readonly containers: readonly Container[] }
  >;
  /** Why each other node cannot be read. */
  readonly unreachable: ReadonlyMap<string, string>;
  /** By service name. */
  readonly images: ReadonlyMap<string, SourceImage>;
}

export interface Target extends SwarmObjects {
  readonly volumes: readonly (Volume & { readonly nodeId: string })[];
  /** By service name: the reference under which the target can pull the source's image. */
  readonly pullable: ReadonlyMap<string, string>;
}

/** The flags that shape the plan. */
export interface Choices {
  readonly stack: readonly string[];
  readonly service: readonly string[];
  readonly exclude: readonly string[];
  readonly node: readonly string[];
  readonly volume: readonly string[];
  readonly useExisting: readonly string[];
  readonly skipData: readonly string[];
  readonly stopSource?: boolean;
  readonly start: boolean;
}

export const hostnameOf = (node: NodeObject): string => node.Description.Hostname ?? node.ID;

export function nodeName({ nodes }: Pick<SwarmObjects, 'nodes'>, id: string): string {
  return nodes.find(({ ID }) => ID === id)?.Description.Hostname ?? id;
}

export const isActive = ({ State }: Container): boolean =>
  ['running', 'paused', 'restarting'].includes(State);

export const serviceIdOf = ({ Labels }: Container): string | undefined =>
  Labels?.['com.docker.swarm.service.id'];

export function writesTo(container: Container, volume: string): boolean {
  return (
    isActive(container) && (container.Mounts ?? []).some(({ Name, RW }) => RW && Name === volume)
  );
}
