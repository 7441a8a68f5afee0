import type { UploadUsage } from '../../../common/docker/images/uploaded-images.ts';
import type { ContainerConfig } from '../../runtime/config-types.ts';
import type {
  Descriptor,
  Platform,
  Progress,
  PullState,
  RegistryAuth,
} from '../../runtime/image/store/types.ts';
import type { Distribution, LocalVersion } from '../../runtime/image/transfer/distribution.ts';

export interface ImageSummary {
  readonly id: string; // sha256:<hex> of the config
  /** The ID of the image that this one was committed from, while the node has it. */
  readonly parent?: string | undefined;
  /** Set if it last arrived from a registry. */
  readonly isPulled?: true;
  readonly repoTags: readonly string[];
  readonly repoDigests: readonly string[];
  /** When each tag was last set to this image on this node, in ms since the epoch. */
  readonly taggedAt: Readonly<Record<string, number>>;
  /** Registries and other nodes serve the image by this manifest's digest. */
  readonly manifest: Descriptor & { readonly platform: Platform };
  readonly createdAt: number;
  /** Unpacked size of the layers, in bytes. */
  readonly size: number;
  /** Transfer size of the manifest, config and layers, in bytes. */
  readonly contentSize: number;
  readonly labels: Readonly<Record<string, string>>;
}

export interface ImageDetail extends ImageSummary {
  /** The stack that it was uploaded for. */
  readonly owner?: string | undefined;
  readonly architecture: string;
  readonly os: string;
  readonly author: string;
  readonly config: Partial<ContainerConfig>;
  readonly layers: readonly string[]; // diff ids
  readonly history: readonly {
    created: number;
    createdBy: string;
    comment: string;
    size: number; // of its layer, 0 when it made none
  }[];
}

/** Selects the image keys (`imageKey`) that the swarm needs. Rejects when that is not known. */
export type NeededImages = (
  keys: readonly string[],
  isLocalOnly: boolean,
) => Promise<readonly string[]>;

/** `docker commit`. */
export interface CommitOptions {
  /** If absent, the image is untagged. */
  readonly repo?: string;
  readonly tag?: string;
  readonly comment?: string;
  readonly author?: string;
  /** Pauses the container while its files are read. */
  readonly pause: boolean;
  /** Overrides the container's config. */
  readonly config?: Partial<ContainerConfig>;
  /** Dockerfile instructions. */
  readonly changes?: readonly string[];
}

/** Stores the uncompressed layers of a new image. */
export interface LayerWriter {
  /** Reuses a stored layer; undefined if there is none. */
  hold(diffId: string): Promise<Descriptor | undefined>;
  write(tar: AsyncIterable<Uint8Array>): Promise<Descriptor>;
}

export interface ImagesApi {
  /** Stores the image that `make` describes. Resolves with its ID. */
  assemble(
    make: (writer: LayerWriter) => Promise<{ config: Buffer; layers: Descriptor[] }>,
  ): Promise<string>;
  /**
   * `reference` is in familiar form: busybox, host:5000/a/b:tag, name@sha256:…. Throws
   * SWM_NOT_FOUND.
   */
  pull(
    reference: string,
    options: {
      auth?: RegistryAuth;
      platform?: string;
      /** A registry's refusal of a digest is final, even if this node or a peer has the image. */
      asksRegistryFirst?: boolean;
      progress?: Progress;
      onPullState?: (pullState: PullState) => void;
      signal?: AbortSignal;
    },
  ): Promise<ImageDetail>;
  /** Pushes one tag, or all tags if `reference` has none. Throws SWM_NOT_FOUND if none match. */
  push(
    reference: string,
    options: { auth?: RegistryAuth; progress: Progress; signal?: AbortSignal },
  ): Promise<void>;
  /**
   * Loads a docker save or OCI archive; with `platforms`, only the images for one of those. Returns
   * the references, or IDs for untagged images.
   */
  load(tar: AsyncIterable<Buffer>, options?: { platforms: readonly Platform[] }): Promise<string[]>;
  /** Stores the one image of an untrusted archive by digest, for `stack` alone. Sets no tag. */
  upload(stack: string, tar: AsyncIterable<Buffer>): Promise<ImageDetail>;
  uploadUsage(stack: string, layers?: readonly string[]): Promise<UploadUsage>;
  /** Protects a running deploy's images from collection and prunes. No references end the lease. */
  lease(stack: string, id: string, references: readonly string[]): void;
  /** Imports a root filesystem as a single layer. */
  import(
    tar: AsyncIterable<Buffer>,
    options: {
      repo?: string;
      tag?: string;
      message?: string;
      changes?: string[];
      platform?: string;
    },
  ): Promise<string>;
  /** Creates an image from a container, excluding its volumes. Resolves with the image ID. */
  commit(container: string, options: CommitOptions): Promise<string>;
  /** Archives images; a name without a tag means all its tags. Throws SWM_NOT_FOUND. */
  save(references: readonly string[]): Promise<AsyncIterable<Buffer>>;
  list(): Promise<readonly ImageSummary[]>;
  /** By id, id prefix or reference. Throws SWM_NOT_FOUND `No such image: x:latest`. */
  inspect(reference: string): Promise<ImageDetail>;
  tag(reference: string, repo: string, tag: string, setBy?: 'deploy' | 'user'): Promise<void>;
  /** Returns the API's [{Untagged|Deleted}]. Throws SWM_CONFLICT if a container uses the image. */
  remove(
    reference: string,
    options: { force: boolean; noprune: boolean },
  ): Promise<{ Untagged?: string; Deleted?: string }[]>;
  /** Removes unused images; with `dangling`, only those without a tag: a digest is none. */
  prune(options: {
    dangling: boolean;
    selects: (image: ImageSummary) => boolean;
  }): Promise<{ deleted: { Untagged?: string; Deleted?: string }[]; reclaimed: number }>;
  /** Bytes of all layers, each counted once, and the bytes of shared layers by image ID. */
  diskUsage(): Promise<{ layers: number; shared: ReadonlyMap<string, number> }>;
  /** The disk usage of a local-only image; 0 for other images. Throws SWM_NOT_FOUND. */
  localOnlyBytes(reference: string): Promise<number>;
  /** The nodes among `nodeIds` that have the image of a digest reference and may share it. */
  holders(reference: string, nodeIds: readonly string[]): Promise<readonly string[]>;
  /** Verifies credentials with their `serveraddress`. Throws SWM_UNAUTHENTICATED if rejected. */
  login(auth: RegistryAuth): Promise<void>;
  /** A reference's digest and platforms in its registry. `onOverdue` tells of a likely outage. */
  distribution(
    reference: string,
    auth?: RegistryAuth,
    onOverdue?: (error: Error) => void,
  ): Promise<Distribution>;
  /** The same from this node's images, without asking the registry. */
  localDistribution(reference: string): Promise<Distribution | undefined>;
  /** The digests that this node knows for a tag. */
  localVersions(reference: string): Promise<LocalVersion[]>;
}
