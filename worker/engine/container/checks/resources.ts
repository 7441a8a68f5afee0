import { invalid } from '../../../../common/base/errors.ts';
import {
  CPU_PERIOD_US,
  CPU_QUOTA_MIN_US,
  CPUSET,
} from '../../../../common/docker/containers/cgroup-options.ts';
import type { HostConfig } from '../../types.ts';

const MEMORY_MIN_BYTES = 6 * 1024 * 1024;
const CPU_MIN = 0.01;
const OOM_SCORE_MAX = 1_000;

/** The host's resources. */
export interface Machine {
  readonly cpus: number;
  /** The CPUs and memory nodes available to containers, such as `0-3`; '' if unknown. */
  readonly cpuset?: { readonly cpus: string; readonly mems: string };
}

/** Throws SWM_INVALID_ARGUMENT, with Docker's wording, for limits that this host cannot enforce. */
export function checkResources(host: HostConfig, machine: Machine): void {
  checkMemory(host);
  checkCpus(host, machine.cpus);
  const { cpus = '', mems = '' } = machine.cpuset ?? {};
  checkSet(host.CpusetCpus ?? '', cpus, { name: 'cpus', what: 'CPUs' });
  checkSet(host.CpusetMems ?? '', mems, { name: 'mems', what: 'memory nodes' });
  const { CpuShares = 0, OomScoreAdj = 0 } = host;
  if (CpuShares < 0) {
    throw invalid(`invalid CPU shares (${CpuShares}): value must be a positive integer`);
  }
  if (Math.abs(OomScoreAdj) > OOM_SCORE_MAX) {
    throw invalid(`Invalid value ${OomScoreAdj}, range for oom score adj is [-1000, 1000]`);
  }
}

function checkMemory(host: HostConfig): void {
  const { Memory = 0, MemoryReservation = 0, MemorySwap = 0, ShmSize = 0 } = host;
  if (Memory !== 0 && Memory < MEMORY_MIN_BYTES) {
    throw invalid('Minimum memory limit allowed is 6MB');
  }
  if (Memory > 0 && MemorySwap > 0 && MemorySwap < Memory) {
    throw invalid('Minimum memoryswap limit should be larger than memory limit, see usage');
  }
  if (Memory === 0 && MemorySwap > 0) {
    throw invalid('You should always set the Memory limit when using Memoryswap limit, see usage');
  }
  if (MemoryReservation !== 0 && MemoryReservation < MEMORY_MIN_BYTES) {
    throw invalid('Minimum memory reservation allowed is 6MB');
  }
  if (Memory > 0 && MemoryReservation > Memory) {
    throw invalid('Minimum memory limit can not be less than memory reservation limit, see usage');
  }
  const swappiness = host.MemorySwappiness ?? -1;
  if (swappiness < -1 || swappiness > 100) {
    throw invalid(`Invalid value: ${swappiness}, valid memory swappiness range is 0-100`);
  }
  if (ShmSize < 0) throw invalid('SHM size can not be less than 0');
}

function checkCpus({ CpuPeriod = 0, CpuQuota = 0, NanoCpus = 0 }: HostConfig, cpus: number) {
  const wanted = NanoCpus / 1e9;
  if (NanoCpus < 0 || wanted > cpus || (NanoCpus > 0 && wanted < CPU_MIN)) {
    throw invalid(
      `Range of CPUs is from ${CPU_MIN.toFixed(2)} to ${cpus.toFixed(2)}, as there are only ${cpus} CPUs available`,
    );
  }
  if (CpuPeriod !== 0 && (CpuPeriod < CPU_PERIOD_US.min || CpuPeriod > CPU_PERIOD_US.max)) {
    throw invalid(
      'CPU cfs period can not be less than 1ms (i.e. 1000) or larger than 1s (i.e. 1000000)',
    );
  }
  if (CpuQuota > 0 && CpuQuota < CPU_QUOTA_MIN_US) {
    throw invalid('CPU cfs quota can not be less than 1ms (i.e. 1000)');
  }
}

function checkSet(wanted: string, available: string, of: { name: string; what: string }): void {
  if (wanted === '') return;
  if (!CPUSET.test(wanted)) {
    throw invalid(`Invalid value ${wanted} for cpuset ${of.name}: invalid format: ${wanted}`);
  }
  if (available === '') return;
  const there = rangesOf(available);
  const isAvailable = rangesOf(wanted).every(([first, last]) =>
    there.some(([from, to]) => first >= from && last <= to),
  );
  if (isAvailable) return;
  throw invalid(
    `Requested ${of.what} are not available - requested ${wanted}, available: ${available}`,
  );
}

function rangesOf(set: string): [first: number, last: number][] {
  return set.split(',').map((range) => {
    const [first = '', last = first] = range.split('-');
    return [Number(first), Number(last)];
  });
}
