import type { Duplex } from 'node:stream';
import type { BuildInputs } from '../../../common/docker/build/inputs.ts';
import type { HostConfig } from '../../runtime/config-types.ts';
import type { Progress, RegistryAuth } from '../../runtime/image/store/types.ts';

/** Resource limits for build steps. */
export type BuildLimits = Pick<
  HostConfig,
  | 'CgroupParent'
  | 'CpuPeriod'
  | 'CpuQuota'
  | 'CpuShares'
  | 'CpusetCpus'
  | 'CpusetMems'
  | 'Memory'
  | 'MemorySwap'
  | 'ShmSize'
  | 'Ulimits'
>;

export interface BuildOptions {
  /** Path of the Dockerfile within the context. */
  readonly dockerfile: string;
  /** Tags for the built image. */
  readonly tags: readonly string[];
  readonly args: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** The stage to stop after; '' means the last. */
  readonly target: string;
  readonly noCache: boolean;
  /** Images to use as cache sources; if empty, all earlier builds on this node. */
  readonly cacheFrom: readonly string[];
  /** Pulls base images even if they are present locally. */
  readonly pull: boolean;
  /** Network of the build steps, as in `HostConfig.NetworkMode`; '' means the default network. */
  readonly network: string;
  /** '' means the node's platform. */
  readonly platform: string;
  /** `NAME:ADDRESS`. */
  readonly extraHosts: readonly string[];
  readonly limits: BuildLimits;
  /** Credentials for base images, by registry domain. */
  readonly auth: Readonly<Record<string, RegistryAuth>>;
}

export interface BuiltImage {
  readonly id: string;
  /** Familiar names, with tags. */
  readonly names: readonly string[];
}

/** Builds images from Dockerfiles, one at a time. */
export interface BuilderApi {
  /** Stores the blobs of an archive in the context cache. Resolves with the digests that are still missing. */
  receiveContext(tar: AsyncIterable<Buffer>): Promise<string[]>;
  /**
   * `context` is a tar, plain or gzip, unless `inputs` names a cached one. Throws
   * SWM_FAILED_PRECONDITION if buildah is missing.
   */
  build(
    context: AsyncIterable<Buffer>,
    options: BuildOptions,
    init: { progress: Progress; signal?: AbortSignal; inputs?: BuildInputs | undefined },
  ): Promise<BuiltImage>;
  /** Removes the build cache. Resolves with the bytes reclaimed. */
  prune(): Promise<number>;
  cache(): Promise<BuildCache>;
}

/** What buildx uses of an engine. */
export interface BuildKitApi {
  /** Serves BuildKit's gRPC API on `client`. Without buildkitd, every call fails with the remedy. */
  serve(client: Duplex): void;
  /**
   * Opens the stream on which BuildKit calls back a client for files, secrets and logins. `headers` name
   * the session. Throws SWM_FAILED_PRECONDITION if buildkitd is missing.
   */
  session(headers: NodeJS.Dict<string[]>): Promise<Duplex>;
  /** Removes the build cache. Resolves with the bytes reclaimed. */
  prune(): Promise<number>;
  cache(): Promise<BuildCache>;
}

/** The build cache. Times are in ms since the epoch. */
export interface BuildCache {
  readonly bytes: number;
  readonly createdAt: number;
  /** When the last build used it. */
  readonly usedAt: number;
}
