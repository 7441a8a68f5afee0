import { capabilities, capabilitiesIn } from '../../../runtime/oci/capabilities.ts';
import type { BuildLimits, BuildOptions } from '../../types.ts';

/** Where the parts of one build are; absolute paths. */
export interface BuildPaths {
  readonly context: string;
  readonly dockerfile: string;
  /** Gets the image's id. */
  readonly idFile: string;
}

export interface StepSources {
  readonly bases: Readonly<Record<string, string>>;
  readonly network: readonly string[];
  /** Paths of additional contexts by name, and of secrets by ID. */
  readonly directories?: Readonly<Record<string, string>>;
  readonly secrets?: Readonly<Record<string, string>>;
  /** For a buildah before 1.27, which gets no `bases` and no `directories`. */
  readonly isLegacy?: boolean;
}

const LIMIT_OPTIONS = {
  CgroupParent: 'cgroup-parent',
  CpuPeriod: 'cpu-period',
  CpuQuota: 'cpu-quota',
  CpuShares: 'cpu-shares',
  CpusetCpus: 'cpuset-cpus',
  CpusetMems: 'cpuset-mems',
  Memory: 'memory',
  MemorySwap: 'memory-swap',
  ShmSize: 'shm-size',
} as const satisfies Partial<Record<keyof BuildLimits, string>>;

/** Those of a container; by itself it leaves out some that package managers and `ping` need. */
const STEP_CAPABILITIES = capabilities({
  add: [],
  drop: [],
  privileged: false,
  available: capabilitiesIn(~0n),
}).join();

/**
 * The command line of `buildah build`. Every value stands behind its option and `=`, so that none is
 * taken for an option. `bases` are ids by the words that stand for them in the Dockerfile, `network` are
 * the arguments for the network of the steps.
 */
export function buildArguments(
  options: BuildOptions,
  places: BuildPaths,
  { bases, network, directories = {}, secrets = {}, isLegacy }: StepSources,
): string[] {
  const { args, extraHosts, labels, limits, noCache, platform, target } = options;
  const pairs = (name: string, values: Readonly<Record<string, string>>) =>
    Object.entries(values).map(([key, value]) => `--${name}=${key}=${value}`);
  return [
    'build',
    '--format=docker',
    // In cgroups, with the runtime of the node's containers.
    '--isolation=oci',
    '--runtime=runc',
    // buildah 1.23 refuses both flags together. BUILDAH_LAYERS then has the same effect.
    ...(isLegacy && noCache ? [] : ['--layers']),
    '--force-rm',
    ...(isLegacy ? [] : ['--identity-label=false']),
    '--pull-never',
    `--cap-add=${STEP_CAPABILITIES}`,
    ...network,
    `--file=${places.dockerfile}`,
    // The context has what the client left in it.
    '--ignorefile=/dev/null',
    `--iidfile=${places.idFile}`,
    ...Object.entries(bases).map(([word, id]) => `--build-context=${word}=container-image://${id}`),
    ...pairs('build-context', directories),
    ...Object.entries(secrets).map(
      ([id, path]) => `--secret=id=${id},${isLegacy ? '' : 'type=file,'}src=${path}`,
    ),
    ...pairs('build-arg', args),
    ...pairs('label', labels),
    ...(target ? [`--target=${target}`] : []),
    ...(noCache ? ['--no-cache'] : []),
    ...(platform ? [`--platform=${platform}`] : []),
    ...extraHosts.map((host) => `--add-host=${host}`),
    ...limitArguments(limits),
    '--',
    places.context,
  ];
}

function limitArguments(limits: BuildLimits): string[] {
  const options = Object.entries(LIMIT_OPTIONS) as [keyof typeof LIMIT_OPTIONS, string][];
  return [
    ...options.flatMap(([key, name]) => (limits[key] ? [`--${name}=${limits[key]}`] : [])),
    ...(limits.Ulimits ?? []).map(({ Name, Soft, Hard }) => `--ulimit=${Name}=${Soft}:${Hard}`),
  ];
}
