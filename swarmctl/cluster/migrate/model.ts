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
import type { MigrationRecord } from '../../../common/stacks/migration-record.ts';
import { NAME_LABEL, ORIGIN_LABEL } from '../../../common/stacks/migration-record.ts';
import { isWithin } from '../../base/platform/paths.ts';

export type StringMap = Readonly<Record<string, string>>;
export type FileKind = 'secret' | 'config';

/** These labels and the stacks' records are all state of an import, so any machine can resume it. */
export const LABELS = {
  /** At the target: the ID of the source swarm or secret; `SWARM/NODE/NAME` for a volume. */
  origin: ORIGIN_LABEL,
  /** On a target node: the IDs of the source nodes that it replaces. */
  nodes: 'swarmctl.import.nodes',
  /** On a source service: its `StopRecord`. */
  stopped: 'swarmctl.import.stopped',
  /** On a source service: what the way back added to it, as a `ReturnRecord`. */
  returned: 'swarmctl.import.returned',
  /** On a source mount that gives a restarted service its anonymous volume back. */
  anonymous: 'swarmctl.import.anonymous',
  /** On a copy: the name that the import gave it. */
  name: NAME_LABEL,
  /** On the copy of a host path that no service writes to: `whole`, or `partial` if it omits directories. */
  readOnly: 'swarmctl.import.read-only',
  /** On a final copy: the `stopMark` of each writer. */
  writers: 'swarmctl.import.writers',
  /** On the copy of a small host path: its `filesDigest`. */
  files: 'swarmctl.import.files',
  /** On a service outside a stack: its `releaseDigest` at the source. */
  release: 'swarmctl.import.release',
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
  readonly Mountpoint?: string;
  readonly Status?: Pick<VolumeStatus, 'Users'> & Partial<Pick<VolumeStatus, 'State'>>;
}

export interface Container {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly ImageID: string;
  readonly State: string;
  readonly Labels: StringMap | null;
  readonly NetworkSettings?: { readonly Networks: object | null };
  readonly Mounts:
    | readonly {
        readonly Type: string;
        readonly Name?: string;
        readonly Source?: string;
        readonly Propagation?: string;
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
  readonly env?: readonly string[] | undefined;
}

/** What is at a bind mount's source. */
export interface HostPath {
  /** `other` is missing, a socket or a device. */
  readonly kind: 'directory' | 'file' | 'other';
  readonly digest?: string | undefined;
  /** The Compose project on this machine has the same files, so its deploy brings them. */
  readonly isInProject?: boolean | undefined;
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
  /** By `placeKey`. A path that has not been read yet counts as a directory. */
  readonly paths?: ReadonlyMap<string, HostPath>;
  /** Set if this swarm stands for a Compose project. */
  readonly project?: {
    readonly name: string;
    readonly directory: string | undefined;
    /** For the plans of both directions. */
    readonly notes?: readonly string[];
  };
}

export interface Target extends SwarmObjects {
  readonly volumes: readonly (Volume & { readonly nodeId: string })[];
  /** By service name: the reference under which the target can pull the source's image. */
  readonly pullable: ReadonlyMap<string, string>;
  /** By stack: those that came from this source. */
  readonly records: ReadonlyMap<string, MigrationRecord>;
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

export const SERVICE_ID_LABEL = 'com.docker.swarm.service.id';
export const ANONYMOUS_NAME = /^[0-9a-f]{64}$/;

export const serviceIdOf = ({ Labels }: Container): string | undefined =>
  Labels?.[SERVICE_ID_LABEL];

/** `name` is that of a volume, or a host path. */
export const placeKey = ({
  nodeId,
  name,
}: {
  readonly nodeId: string;
  readonly name: string;
}): string => `${nodeId}/${name}`;

/** `data` is the name of a volume, or a host path. */
export function writesTo(container: Container, data: string): boolean {
  return (
    isActive(container) &&
    !container.Labels?.[LABELS.helper] &&
    (container.Mounts ?? []).some(
      ({ Name, Source = '', RW }) => RW && isWithin(Name || Source, data),
    )
  );
}
