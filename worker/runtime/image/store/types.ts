import type { ProgressMessage } from '../../../../common/docker/images/pull-progress.ts';
import type { ContainerConfig } from '../../config-types.ts';

export type { RegistryAuth } from '../../../../common/docker/images/registry-auth.ts';

/** JSON shapes of the OCI image specification, and of Docker's manifest schema 2, which it grew from. */

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
  readonly platform?: Platform;
  /** Where a foreign layer can be downloaded, if its registry does not have it. */
  readonly urls?: readonly string[];
  readonly artifactType?: string;
  readonly annotations?: Readonly<Record<string, string>>;
}

export interface Platform {
  readonly architecture: string;
  readonly os: string;
  readonly variant?: string;
}

export interface Manifest {
  readonly schemaVersion: 2;
  readonly mediaType?: string;
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
}

export interface Index {
  readonly schemaVersion: 2;
  readonly mediaType?: string;
  readonly manifests: readonly Descriptor[];
}

/**
 * Names the stack of an uploaded image. In the config, it is covered by the ID and the digest, and
 * reaches every node. A label would be inherited by containers and derived images.
 */
export const OWNER_FIELD = 'swarm/stack';

export function ownerOf(config: ImageConfig): string | undefined {
  const owner = config[OWNER_FIELD];
  return typeof owner === 'string' && owner !== '' ? owner : undefined;
}

/** Names the stack whose deploy built the image on a node. Unlike an owner, it restricts no use. */
export const BUILT_FOR_FIELD = 'swarm/built-for';

/** The stack whose deploy built or uploaded the image. */
export function stackOf(config: ImageConfig): string | undefined {
  const stack = ownerOf(config) ?? config[BUILT_FOR_FIELD];
  return typeof stack === 'string' && stack !== '' ? stack : undefined;
}

export interface ImageConfig {
  readonly [OWNER_FIELD]?: unknown;
  readonly [BUILT_FOR_FIELD]?: unknown;
  readonly architecture: string;
  readonly os: string;
  readonly variant?: string;
  readonly created?: string;
  readonly author?: string;
  readonly config?: Partial<ContainerConfig>;
  readonly rootfs: { readonly type: 'layers'; readonly diff_ids: readonly string[] };
  readonly history?: readonly HistoryEntry[];
}

export interface HistoryEntry {
  readonly created?: string;
  readonly created_by?: string;
  readonly author?: string;
  readonly comment?: string;
  readonly empty_layer?: boolean;
}

export const MediaType = {
  ociIndex: 'application/vnd.oci.image.index.v1+json',
  ociManifest: 'application/vnd.oci.image.manifest.v1+json',
  ociConfig: 'application/vnd.oci.image.config.v1+json',
  ociLayer: 'application/vnd.oci.image.layer.v1.tar',
  ociLayerGzip: 'application/vnd.oci.image.layer.v1.tar+gzip',
  ociLayerZstd: 'application/vnd.oci.image.layer.v1.tar+zstd',
  dockerIndex: 'application/vnd.docker.distribution.manifest.list.v2+json',
  dockerManifest: 'application/vnd.docker.distribution.manifest.v2+json',
} as const;

export const isIndexType = (mediaType: string): boolean =>
  mediaType === MediaType.ociIndex || mediaType === MediaType.dockerIndex;

export const isManifestType = (mediaType: string): boolean =>
  mediaType === MediaType.ociManifest || mediaType === MediaType.dockerManifest;

export type Progress = (message: ProgressMessage) => void;

/** How much of an image is here, in bytes as they are transferred. */
export interface PullState {
  readonly current: number;
  readonly total: number;
  /** The member that the last of it came from; undefined for the registry. */
  readonly from: string | undefined;
}
