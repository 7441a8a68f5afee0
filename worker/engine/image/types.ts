import type { ContainerConfig } from '../../runtime/config-types.ts';
import type {
  Descriptor,
  Platform,
  Progress,
  PullState,
  RegistryAuth,
} from '../../runtime/image/types.ts';

export interface ImageSummary {
  readonly id: string; // sha256:<hex> of the config
  readonly repoTags: readonly string[];
  readonly repoDigests: readonly string[];
  /** By its tags: since when each stands for this image here, in ms since 1970. */
  readonly taggedAt: Readonly<Record<string, number>>;
  /** Registries and other nodes give the image by its digest. */
  readonly manifest: Descriptor & { readonly platform: Platform };
  readonly createdAt: number;
  /** Bytes of its layers, unpacked. */
  readonly size: number;
  /** Bytes as they are transferred: manifest, config and layers. */
  readonly contentSize: number;
  readonly labels: Readonly<Record<string, string>>;
}

export interface ImageDetail extends ImageSummary {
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

/** `docker commit`. */
export interface CommitOptions {
  /** Without it the image has no name. */
  readonly repo?: string;
  readonly tag?: string;
  readonly comment?: string;
  readonly author?: string;
  /** Holds the processes of the container while its files are read. */
  readonly pause: boolean;
  /** Instead of what the container has. */
  readonly config?: Partial<ContainerConfig>;
  /** Dockerfile instructions. */
  readonly changes?: readonly string[];
}

export interface ImagesApi {
  /** `reference` as users write it: busybox, host:5000/a/b:tag, name@sha256:…. Throws SWM_NOT_FOUND. */
  pull(
    reference: string,
    options: {
      auth?: RegistryAuth;
      platform?: string;
      progress?: Progress;
      onPullState?: (pullState: PullState) => void;
      signal?: AbortSignal;
    },
  ): Promise<ImageDetail>;
  /** One tag, or all of a repository when `reference` has none. Throws SWM_NOT_FOUND for neither. */
  push(
    reference: string,
    options: { auth?: RegistryAuth; progress: Progress; signal?: AbortSignal },
  ): Promise<void>;
  /** A docker save or OCI archive. Returns the loaded references, ids for images without one. */
  load(tar: AsyncIterable<Buffer>, progress?: Progress): Promise<string[]>;
  /** A root file system as one layer. */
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
  /** An image of a container as it is, changes in volumes left out. Resolves with its id. */
  commit(container: string, options: CommitOptions): Promise<string>;
  /** An archive of images; a name without a tag stands for all that it has. Throws SWM_NOT_FOUND. */
  save(references: readonly string[]): Promise<AsyncIterable<Buffer>>;
  list(): Promise<readonly ImageSummary[]>;
  /** By id, id prefix or reference. Throws SWM_NOT_FOUND `No such image: x:latest`. */
  inspect(reference: string): Promise<ImageDetail>;
  tag(reference: string, repo: string, tag: string): Promise<void>;
  /** [{Untagged|Deleted}] as the API answers. Throws SWM_CONFLICT while a container uses it. */
  remove(
    reference: string,
    options: { force: boolean; noprune: boolean },
  ): Promise<{ Untagged?: string; Deleted?: string }[]>;
  /** Removes images that no container has: with `dangling` only those without a name. */
  prune(options: {
    dangling: boolean;
    selects: (image: ImageSummary) => boolean;
  }): Promise<{ deleted: { Untagged?: string; Deleted?: string }[]; reclaimed: number }>;
  /** Bytes of all layers, each counted once, and by image id of those that other images have too. */
  diskUsage(): Promise<{ layers: number; shared: ReadonlyMap<string, number> }>;
  /** What an image takes on disk that no registry has; 0 for others. Throws SWM_NOT_FOUND. */
  localOnlyBytes(reference: string): Promise<number>;
  /** Those of the nodes that have the image of a reference with a digest, and may give it away. */
  holders(reference: string, nodeIds: readonly string[]): Promise<readonly string[]>;
  /** Tries credentials at their `serveraddress`. Throws SWM_UNAUTHENTICATED when it refuses them. */
  login(auth: RegistryAuth): Promise<void>;
  /**
   * Digest and platforms of a reference at its registry: GET /distribution/{name}/json. With `orHeld`,
   * those of the image that this node has under the name when the registry does not tell.
   */
  distribution(
    reference: string,
    auth?: RegistryAuth,
    options?: { orHeld: boolean },
  ): Promise<{
    mediaType: string;
    digest: string;
    size: number;
    platforms: { architecture: string; os: string; variant?: string }[];
  }>;
}
