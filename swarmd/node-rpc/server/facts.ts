import { splitPortKey } from '../../../common/docker/containers/ports.ts';
import type { Container, HostConfig } from '../../../worker/index.ts';
import type { SwarmNodeApi } from '../../api/index.ts';

/** What a node reports to a manager for container placement. */
export interface NodeFacts {
  readonly containers: readonly ContainerFacts[];
  readonly images: readonly ImageFacts[];
  readonly volumes: readonly VolumeFacts[];
  /** The names of the node-local networks. */
  readonly networks: readonly string[];
  /** Attributes that constraints can match besides labels. */
  readonly system: Readonly<Record<string, string>>;
}

export interface VolumeFacts {
  readonly name: string;
  readonly project: string;
  /** The volume has never been used. */
  readonly isBlank: boolean;
  /** The volume is mounted from a file server, so all nodes that have it see the same data. */
  readonly isShared?: boolean;
}

export interface ImageFacts {
  readonly id: string;
  /** Tags and digest references. */
  readonly names: readonly string[];
  /** When each tag was applied on this node, in Unix milliseconds. */
  readonly taggedAt: Readonly<Record<string, number>>;
  /** The manifest digest, by which other nodes fetch the image. */
  readonly manifest: string;
  /** It came from a registry. Nodes below feature level 3 do not say. */
  readonly isPulled?: true;
}

export interface ContainerFacts {
  readonly id: string;
  readonly name: string;
  readonly imageId: string;
  readonly status: Container['state']['status'];
  readonly labels: Readonly<Record<string, string>>;
  /** Limits, which placement treats as reservations; 0 means unlimited. */
  readonly cpus: number;
  readonly memory: number;
  /** Host ports, such as `80/tcp`. */
  readonly ports: readonly string[];
}

/** The keys of `NodeFacts.system`. */
export const SYSTEM_KEYS = ['kernelversion', 'operatingsystem', 'ostype', 'storagedriver'];

const NETWORK_FILE_SYSTEMS = ['nfs', 'nfs4', 'cifs', 'smb3', 'ceph'];

export const PROJECT = 'com.docker.compose.project';
const REPLACED = 'com.docker.compose.replace';
/** The labels that a Compose container shares with its replacement. */
const PLACE_IN_PROJECT = ['project', 'service', 'container-number', 'oneoff'].map(
  (name) => `com.docker.compose.${name}`,
);

/**
 * The ID of the container that a new one replaces, or ''. Compose stops it between create and start.
 * Older Compose versions label its ID; newer ones a name that no engine knows, such as `db-1`.
 */
export function replacedBy(
  labels: Readonly<Record<string, string>>,
  containers: readonly ContainerFacts[],
): string {
  if (!labels[REPLACED]) return '';
  const same = containers.filter((one) =>
    PLACE_IN_PROJECT.every((name) => labels[PROJECT] && one.labels[name] === labels[name]),
  );
  // Prefer the running one: a leftover from an earlier attempt holds no port.
  return (same.find(({ status }) => status === 'running') ?? same[0])?.id ?? labels[REPLACED];
}

export async function nodeFacts(node: SwarmNodeApi): Promise<NodeFacts> {
  const { engine, netdriver } = node;
  const system = node.systemInfo();
  return {
    containers: engine.list().map(containerFacts),
    images: (await engine.images.list()).map((image) => ({
      id: image.id,
      names: [...image.repoTags, ...image.repoDigests],
      taggedAt: image.taggedAt,
      manifest: image.manifest.digest,
      ...(image.isPulled && { isPulled: true }),
    })),
    volumes: await Promise.all(
      engine.volumes.list().map(async ({ name, labels, options }) => ({
        name,
        project: labels[PROJECT] ?? '',
        // The volume may have been removed meanwhile.
        isBlank: await engine.volumes.isBlank(name).catch(() => false),
        isShared: NETWORK_FILE_SYSTEMS.includes(options['type'] ?? ''),
      })),
    ),
    networks: netdriver.localNetworks().map(({ name }) => name),
    system: {
      kernelversion: system.kernelVersion,
      operatingsystem: system.operatingSystem,
      ostype: 'linux',
      storagedriver: system.storageDriver,
    },
  };
}

function containerFacts(container: Container): ContainerFacts {
  const { config, hostConfig, id, imageId, name, state } = container;
  return {
    id,
    name,
    imageId,
    status: state.status,
    labels: config.Labels ?? {},
    cpus: cpusOf(hostConfig),
    memory: hostConfig.Memory ?? 0,
    ports: hostPorts(hostConfig),
  };
}

export function cpusOf({ CpuPeriod, CpuQuota, NanoCpus }: HostConfig): number {
  if (NanoCpus) return NanoCpus / 1e9;
  return CpuQuota && CpuQuota > 0 ? CpuQuota / (CpuPeriod || 100_000) : 0;
}

/** The host ports that were requested by number. */
export function hostPorts({ PortBindings }: HostConfig): string[] {
  return Object.entries(PortBindings ?? {}).flatMap(([port, bindings]) => {
    const [, protocol] = splitPortKey(port);
    const numbers = (bindings ?? []).map(({ HostPort }) => HostPort ?? '');
    // A range leaves the choice to the node.
    return numbers.filter((n) => /^\d+$/.test(n) && n !== '0').map((n) => `${n}/${protocol}`);
  });
}
