import type { Container, HostConfig } from '../../worker/index.ts';
import type { SwarmNodeApi } from '../api/index.ts';

/** What a node tells of itself to a manager that chooses a place for a container. */
export interface NodeFacts {
  readonly containers: readonly ContainerFacts[];
  readonly images: readonly ImageFacts[];
  readonly volumes: readonly VolumeFacts[];
  /** Of this node alone, by name. */
  readonly networks: readonly string[];
  /** What constraints can name beside labels. */
  readonly system: Readonly<Record<string, string>>;
}

export interface VolumeFacts {
  readonly name: string;
  readonly project: string;
  /** Nobody has used it yet. */
  readonly isBlank: boolean;
  /** It is mounted from a file server: nodes that have it have the same data. */
  readonly isShared?: boolean;
}

export interface ImageFacts {
  readonly id: string;
  /** Tags, and names with a digest. */
  readonly names: readonly string[];
  /** By tag: since when it stands for this image on the node, in ms since 1970. */
  readonly taggedAt: Readonly<Record<string, number>>;
  /** The digest by which other nodes get it. */
  readonly manifest: string;
}

export interface ContainerFacts {
  readonly id: string;
  readonly name: string;
  readonly imageId: string;
  readonly status: Container['state']['status'];
  readonly labels: Readonly<Record<string, string>>;
  /** Limits: what it may take is kept for it. 0 is none. */
  readonly cpus: number;
  readonly memory: number;
  /** Of the host: `80/tcp`. */
  readonly ports: readonly string[];
}

/** Those of `NodeFacts.system`. */
export const SYSTEM_KEYS = ['kernelversion', 'operatingsystem', 'ostype', 'storagedriver'];

const NETWORK_FILE_SYSTEMS = ['nfs', 'nfs4', 'cifs', 'smb3', 'ceph'];

export const PROJECT = 'com.docker.compose.project';
const REPLACED = 'com.docker.compose.replace';
/** What a container of Compose has in common with the one that takes its place. */
const PLACE_IN_PROJECT = ['project', 'service', 'container-number', 'oneoff'].map(
  (name) => `com.docker.compose.${name}`,
);

/**
 * The id of the container whose place a new one takes, or ''; Compose stops it between create and start.
 * Older versions say its id, newer ones a name that no engine knows: `db-1`.
 */
export function replacedBy(
  labels: Readonly<Record<string, string>>,
  containers: readonly ContainerFacts[],
): string {
  if (!labels[REPLACED]) return '';
  const same = containers.filter((one) =>
    PLACE_IN_PROJECT.every((name) => labels[PROJECT] && one.labels[name] === labels[name]),
  );
  // One that an earlier attempt has left behind holds no port.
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
    })),
    volumes: await Promise.all(
      engine.volumes.list().map(async ({ name, labels, options }) => ({
        name,
        project: labels[PROJECT] ?? '',
        // It may be removed meanwhile.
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

/** Those that were asked for by number. */
export function hostPorts({ PortBindings }: HostConfig): string[] {
  return Object.entries(PortBindings ?? {}).flatMap(([port, bindings]) => {
    const protocol = port.split('/')[1] ?? 'tcp';
    const numbers = (bindings ?? []).map(({ HostPort }) => HostPort ?? '');
    // A range leaves the choice to the node.
    return numbers.filter((n) => /^\d+$/.test(n) && n !== '0').map((n) => `${n}/${protocol}`);
  });
}
