import { isDeepStrictEqual } from 'node:util';
import { conflict, invalid } from '../../../common/base/errors.ts';
import { resources } from '../../runtime/oci/resources.ts';
import type { OciResources } from '../../runtime/oci/types.ts';
import type { HostConfig } from '../types.ts';
import { isSet, type LimitFeatures, withoutUnsupported } from './checks/unsupported-limits.ts';

/** The keys of HostConfig that may change after creation. */
const UPDATABLE = new Set([
  'BlkioWeight',
  'CpuPeriod',
  'CpuQuota',
  'CpuShares',
  'CpusetCpus',
  'CpusetMems',
  'Memory',
  'MemoryReservation',
  'MemorySwap',
  'NanoCpus',
  'PidsLimit',
  'RestartPolicy',
]);

export interface UpdatePlan {
  readonly hostConfig: HostConfig;
  /** For runc, which leaves a limit as it is unless it gets a new value or -1. */
  readonly limits: Omit<OciResources, 'devices'>;
  readonly warnings: string[];
}

/** Decides what POST /containers/{id}/update changes. Throws SWM_CONFLICT. */
export function planUpdate(
  current: HostConfig,
  wanted: HostConfig,
  features: LimitFeatures,
): UpdatePlan {
  const { host: supported, warnings } = withoutUnsupported(wanted, features);
  const entries = Object.entries(supported);
  for (const [key, value] of entries) {
    if (UPDATABLE.has(key) || !isSet(key, value)) continue;
    if (isDeepStrictEqual(value, current[key as keyof HostConfig])) continue;
    warnings.push(`${key} cannot be updated: it was ignored. Recreate the container to change it.`);
  }
  const change: HostConfig = Object.fromEntries(
    entries.filter(([key, value]) => UPDATABLE.has(key) && isChange(key, value)),
  );
  if (current.AutoRemove && (change.RestartPolicy?.Name ?? 'no') !== 'no') {
    throw conflict(
      'Restart policy cannot be updated because AutoRemove is enabled for the container',
    );
  }
  const hostConfig = { ...current, ...change, ...replacedCpuLimit(current, change) };
  const liftsPids = change.PidsLimit !== undefined && !isSet('PidsLimit', change.PidsLimit);
  if (liftsPids) hostConfig.PidsLimit = 0;
  const { devices: _, ...kept } = resources(hostConfig, [], features);
  const limits = {
    ...kept,
    ...(liftsPids ? { pids: { limit: -1 } } : {}),
    ...(change.BlkioWeight ? { blockIO: { weight: change.BlkioWeight } } : {}),
  };
  return { hostConfig, limits, warnings };
}

/** Zeros and empty strings mean "unchanged", except that a PidsLimit of 0 means "unlimited". */
function isChange(key: string, value: unknown): boolean {
  if (key === 'PidsLimit') return typeof value === 'number';
  if (key === 'RestartPolicy') return Boolean((value as HostConfig['RestartPolicy'])?.Name);
  return Boolean(value);
}

/** NanoCpus is another spelling of a quota and a period, so a container has one or the other. */
function replacedCpuLimit(current: HostConfig, change: HostConfig): HostConfig {
  const { CpuPeriod = 0, CpuQuota = 0, NanoCpus = 0 } = change;
  const name = CpuPeriod > 0 ? 'CPU Period' : CpuQuota > 0 ? 'CPU Quota' : undefined;
  if (name && NanoCpus > 0) {
    throw invalid(`Conflicting options: Nano CPUs and ${name} cannot both be set`);
  }
  if (NanoCpus > 0) return { CpuPeriod: 0, CpuQuota: 0 };
  if (CpuQuota < 0 && NanoCpus === 0) return { NanoCpus: 0 };
  if (!name || !current.NanoCpus) return {};
  const message = `Conflicting options: ${name} cannot be updated as NanoCPUs has already been set`;
  throw conflict(message, 'Use --cpus, or first remove that limit with --cpu-quota -1.');
}
