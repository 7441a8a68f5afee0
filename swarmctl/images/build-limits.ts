import type { Command } from 'commander';
import type { Query } from '../client/client.ts';
import { parseSwap, parseUlimit } from '../options/container-values.ts';
import { collectParsed, parseBytes, parseCount, parseInteger } from '../options/parse.ts';

/** Resource limits of a build's RUN steps. */
export interface BuildLimitFlags {
  readonly cgroupParent?: string;
  readonly cpuPeriod?: number;
  readonly cpuQuota?: number;
  readonly cpuShares?: number;
  readonly cpusetCpus?: string;
  readonly cpusetMems?: string;
  readonly memory?: number;
  readonly memorySwap?: number;
  readonly shmSize?: number;
  readonly ulimit: readonly ReturnType<typeof parseUlimit>[];
}

export function addBuildLimitFlags(command: Command): Command {
  return command
    .option('--cgroup-parent <path>', 'parent cgroup of RUN steps')
    .option('--cpu-period <µs>', 'CFS period in microseconds', parseCount)
    .option('--cpu-quota <µs>', 'CPU time allowed per CFS period, in microseconds', parseInteger)
    .option('-c, --cpu-shares <n>', 'relative CPU weight', parseCount)
    .option('--cpuset-cpus <list>', 'CPUs that RUN steps may use, e.g. 0-3 or 0,1')
    .option('--cpuset-mems <list>', 'NUMA memory nodes that RUN steps may use')
    .option('-m, --memory <bytes>', 'memory limit of RUN steps, e.g. 512m', parseBytes)
    .option('--memory-swap <bytes>', 'limit on memory plus swap; -1 for unlimited swap', parseSwap)
    .option('--shm-size <bytes>', 'size of /dev/shm, e.g. 128m', parseBytes)
    .option('--ulimit <name=soft[:hard]>', 'set a ulimit', collectParsed(parseUlimit), []);
}

export function buildLimitsQuery(flags: BuildLimitFlags): Query {
  return {
    cgroupparent: flags.cgroupParent,
    cpuperiod: flags.cpuPeriod,
    cpuquota: flags.cpuQuota,
    cpushares: flags.cpuShares,
    cpusetcpus: flags.cpusetCpus,
    cpusetmems: flags.cpusetMems,
    memory: flags.memory,
    memswap: flags.memorySwap,
    shmsize: flags.shmSize,
    ulimits: flags.ulimit.length > 0 ? JSON.stringify(flags.ulimit) : undefined,
  };
}
