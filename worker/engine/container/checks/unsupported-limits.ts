import type { HostFeatures } from '../../../runtime/oci/spec.ts';
import type { HostConfig } from '../../types.ts';

export type LimitFeatures = Pick<
  HostFeatures,
  'blockIo' | 'cgroupControllers' | 'cgroupVersion' | 'swapAccounting'
>;

/** Returns what the host lacks for a limit, or undefined if it supports the limit. */
type Requirement = (features: LimitFeatures) => string | undefined;

const controller =
  (name: string): Requirement =>
  ({ cgroupControllers }) =>
    cgroupControllers.includes(name) ? undefined : `the ${name} controller is not enabled`;

const blockIo =
  (feature: keyof LimitFeatures['blockIo']): Requirement =>
  (features) =>
    features.blockIo[feature] ? undefined : 'the block I/O controller lacks it';

const memory = controller('memory');
const memoryV1: Requirement = (features) =>
  features.cgroupVersion === 2 ? 'cgroup v2 has no such setting' : memory(features);
const swap: Requirement = (features) =>
  memory(features) ?? (features.swapAccounting ? undefined : 'swap accounting is not enabled');

const REQUIREMENTS: { readonly [Key in keyof HostConfig]?: Requirement } = {
  BlkioWeight: blockIo('weight'),
  BlkioWeightDevice: blockIo('weightDevice'),
  BlkioDeviceReadBps: blockIo('throttle'),
  BlkioDeviceReadIOps: blockIo('throttle'),
  BlkioDeviceWriteBps: blockIo('throttle'),
  BlkioDeviceWriteIOps: blockIo('throttle'),
  CpuPeriod: controller('cpu'),
  CpuQuota: controller('cpu'),
  CpuShares: controller('cpu'),
  NanoCpus: controller('cpu'),
  CpusetCpus: controller('cpuset'),
  CpusetMems: controller('cpuset'),
  Memory: memory,
  MemoryReservation: memory,
  MemorySwap: swap,
  MemorySwappiness: memoryV1,
  OomKillDisable: memoryV1,
  PidsLimit: controller('pids'),
};

/** Drops the limits that the kernel does not support, with a warning for each, as Docker does. */
export function withoutUnsupported(
  host: HostConfig,
  features: LimitFeatures,
): { host: HostConfig; warnings: string[] } {
  const warnings: string[] = [];
  const kept = Object.entries(host).filter(([key, value]) => {
    const lacking = REQUIREMENTS[key as keyof HostConfig]?.(features);
    if (lacking === undefined) return true;
    if (isSet(key, value)) {
      warnings.push(
        `This node's kernel does not support the cgroup setting ${key}: it was discarded (${lacking}).`,
      );
    }
    return false;
  });
  return { host: Object.fromEntries(kept), warnings };
}

/** Clients send zero, -1 or an empty value for a field that is not set. A swappiness of 0 is set. */
export function isSet(key: string, value: unknown): boolean {
  if (typeof value === 'number') return key === 'MemorySwappiness' ? value >= 0 : value > 0;
  return typeof value === 'object' ? Object.keys(value ?? {}).length > 0 : Boolean(value);
}
