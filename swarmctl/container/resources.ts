/** The resource limits of `run`, `create` and `update`: their flags, and their fields in the API. */

import { type Command, InvalidArgumentError } from 'commander';
import type { Ulimit } from '../../common/api/docker/objects.ts';
import { compact } from '../../common/base/compact.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { BLKIO_WEIGHT } from '../../common/docker/containers/cgroup-options.ts';
import { deviceValue } from '../../common/workloads/options/values.ts';
import { CliError } from '../base/cli-error.ts';
import { parseSwap, ULIMIT } from '../options/container-values.ts';
import { ignoreFlag, refuseFlag } from '../options/docker-flags.ts';
import {
  collectParsed,
  parseBytes,
  parseCount,
  parseCpus,
  parseInteger,
} from '../options/parse.ts';

/** The limits that can change after the container is created. */
export interface UpdatableFlags {
  blkioWeight?: number;
  cpuPeriod?: number;
  cpuQuota?: number;
  cpuShares?: number;
  cpus?: number;
  cpusetCpus?: string;
  cpusetMems?: string;
  memory?: number;
  memoryReservation?: number;
  memorySwap?: number;
  pidsLimit?: number;
}

type DeviceLimit = { Path: string; Rate?: number; Weight?: number };

export interface ResourceFlags extends UpdatableFlags {
  blkioWeightDevice: DeviceLimit[];
  cgroupParent?: string;
  deviceReadBps: DeviceLimit[];
  deviceReadIops: DeviceLimit[];
  deviceWriteBps: DeviceLimit[];
  deviceWriteIops: DeviceLimit[];
  memorySwappiness?: number;
  oomKillDisable?: boolean;
  oomScoreAdj?: number;
  ulimit: Ulimit[];
}

/** Docker's flags for Windows containers, each with its counterpart on Linux. */
const WINDOWS_FLAGS: Readonly<Record<string, string>> = {
  '--cpu-count <n>': '--cpus',
  '--cpu-percent <n>': '--cpus',
  '--io-maxbandwidth <bytes>': '--device-read-bps and --device-write-bps',
  '--io-maxiops <n>': '--device-read-iops and --device-write-iops',
};

export function addUpdatableFlags(command: Command): Command {
  command
    .option('--blkio-weight <weight>', 'relative block I/O weight, 10 to 1000', parseWeight)
    .option('--cpu-period <µs>', 'CFS period in microseconds', parseCount)
    .option('--cpu-quota <µs>', 'CPU time allowed per CFS period, in microseconds', parseInteger)
    .option('-c, --cpu-shares <n>', 'relative CPU weight', parseCount)
    .option('--cpus <decimal>', 'CPU limit in cores, e.g. 1.5', parseCpus)
    .option('--cpuset-cpus <list>', 'CPUs the container may run on, e.g. 0-3 or 0,1')
    .option('--cpuset-mems <list>', 'NUMA memory nodes the container may use, e.g. 0-3 or 0,1')
    .option('-m, --memory <bytes>', 'memory limit, e.g. 512m or 2g', parseBytes)
    .option('--memory-reservation <bytes>', 'soft memory limit, e.g. 256m', parseBytes)
    .option(
      '--memory-swap <bytes>',
      'limit on memory plus swap, e.g. 1g; -1 for unlimited swap',
      parseSwap,
    )
    .option('--pids-limit <n>', 'maximum number of processes; -1 for no limit', parseInteger);
  for (const flag of ['--cpu-rt-period <µs>', '--cpu-rt-runtime <µs>']) {
    refuseFlag(command, flag, 'containers get no real-time CPU budget; use --cpu-shares', ['0']);
  }
  return ignoreFlag(command, '--kernel-memory <bytes>', 'kernel memory counts towards --memory');
}

export function addResourceFlags(command: Command): void {
  const bytes = collectParsed(deviceLimit('Rate', parseBytes));
  const operations = collectParsed(deviceLimit('Rate', parseCount));
  addUpdatableFlags(command)
    .option(
      '--blkio-weight-device <path:weight>',
      'set the block I/O weight for one device',
      collectParsed(deviceLimit('Weight', parseWeight)),
      [],
    )
    .option(
      '--device-read-bps <path:rate>',
      'limit bytes read per second, e.g. /dev/sda:10m',
      bytes,
      [],
    )
    .option('--device-read-iops <path:rate>', 'limit read operations per second', operations, [])
    .option('--device-write-bps <path:rate>', 'limit bytes written per second', bytes, [])
    .option('--device-write-iops <path:rate>', 'limit write operations per second', operations, [])
    .option('--memory-swappiness <percent>', 'memory swappiness (0 to 100)', parseInteger)
    .option('--oom-kill-disable', 'exempt the container from the OOM killer')
    .option('--oom-score-adj <n>', 'OOM score adjustment (-1000 to 1000)', parseInteger)
    .option('--cgroup-parent <path>', 'parent cgroup of the container, or a systemd slice')
    .option(...ULIMIT);
  for (const [flag, counterpart] of Object.entries(WINDOWS_FLAGS)) {
    refuseFlag(command, flag, `it is for Windows containers; use ${counterpart}`, ['0']);
  }
}

export function updatableResources(flags: UpdatableFlags): object {
  if (flags.cpus && Math.max(flags.cpuQuota ?? 0, flags.cpuPeriod ?? 0) > 0) {
    throw new CliError('conflicting options: --cpus and --cpu-quota or --cpu-period', 125);
  }
  return compact({
    BlkioWeight: flags.blkioWeight,
    CpuPeriod: flags.cpuPeriod,
    CpuQuota: flags.cpuQuota,
    CpuShares: flags.cpuShares,
    CpusetCpus: flags.cpusetCpus,
    CpusetMems: flags.cpusetMems,
    Memory: flags.memory,
    MemoryReservation: flags.memoryReservation,
    MemorySwap: flags.memorySwap,
    NanoCpus: flags.cpus,
    PidsLimit: flags.pidsLimit,
  });
}

export function resources(flags: ResourceFlags): object {
  const lists = {
    BlkioDeviceReadBps: flags.deviceReadBps,
    BlkioDeviceReadIOps: flags.deviceReadIops,
    BlkioDeviceWriteBps: flags.deviceWriteBps,
    BlkioDeviceWriteIOps: flags.deviceWriteIops,
    BlkioWeightDevice: flags.blkioWeightDevice,
    Ulimits: flags.ulimit,
  };
  return {
    ...updatableResources(flags),
    ...Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0)),
    CgroupParent: flags.cgroupParent,
    MemorySwappiness: flags.memorySwappiness,
    OomKillDisable: flags.oomKillDisable,
    OomScoreAdj: flags.oomScoreAdj,
  };
}

/** A weight of 0 means "not set". */
function parseWeight(text: string): number {
  const { min, max } = BLKIO_WEIGHT;
  const weight = parseCount(text);
  if (weight === 0 || (weight >= min && weight <= max)) return weight;
  throw new InvalidArgumentError(`"${text}" is not a weight from ${min} to ${max}.`);
}

function deviceLimit(
  field: 'Rate' | 'Weight',
  parse: (text: string) => number,
): (text: string) => DeviceLimit {
  return (text) => {
    try {
      const { path, value } = deviceValue(text);
      return { Path: path, [field]: parse(value) };
    } catch (error) {
      throw new InvalidArgumentError(errorMessage(error));
    }
  };
}
