import type { HostConfig } from '../../runtime/config-types.ts';
import type { Progress, RegistryAuth } from '../../runtime/image/types.ts';

/** What the steps of a build may use. */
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
  /** Where the Dockerfile is in the context. */
  readonly dockerfile: string;
  /** Names for the image. */
  readonly tags: readonly string[];
  readonly args: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** The stage to stop after; '' is the last. */
  readonly target: string;
  readonly noCache: boolean;
  /** Images whose steps need not be repeated; none: those of every earlier build here. */
  readonly cacheFrom: readonly string[];
  /** Asks the registries for base images that are here, too. */
  readonly pull: boolean;
  /** Of the steps, as `HostConfig.NetworkMode`: '' is that of containers without a choice. */
  readonly network: string;
  /** '' is the node's own. */
  readonly platform: string;
  /** `NAME:ADDRESS`. */
  readonly extraHosts: readonly string[];
  readonly limits: BuildLimits;
  /** Credentials for base images, by the domain of their registry. */
  readonly auth: Readonly<Record<string, RegistryAuth>>;
}

export interface BuiltImage {
  readonly id: string;
  /** As users write them, with tags. */
  readonly names: readonly string[];
}

/** Images out of Dockerfiles. Builds run one after the other. */
export interface BuilderApi {
  /** `context` is a tar, plain or gzip. Throws SWM_FAILED_PRECONDITION where the program is missing. */
  build(
    context: AsyncIterable<Buffer>,
    options: BuildOptions,
    init: { progress: Progress; signal?: AbortSignal },
  ): Promise<BuiltImage>;
  /** Removes what earlier builds left to make later ones faster. Resolves with its bytes. */
  prune(): Promise<number>;
  cache(): Promise<BuildCache>;
}

/** What earlier builds left. Times are in ms since 1970. */
export interface BuildCache {
  readonly bytes: number;
  readonly createdAt: number;
  /** By the last build. */
  readonly usedAt: number;
}
