import type { HostConfig } from '../types.ts';
import type { ContainerRecord, SwarmAttachment } from './record.ts';

type ContainerV1 = Omit<ContainerRecord, 'attachments'> & {
  readonly attachments: readonly Pick<SwarmAttachment, 'id' | 'networkId'>[];
};

const LINK_BY_ID = /^[0-9a-f]{64}:/;

/** 1 to 2. Both 582bb62b and 333c462d wrote version 1; the latter's records keep their meaning. */
export function migrateFirstRelease(record: ContainerV1): ContainerRecord {
  return {
    ...record,
    hostConfig: withoutIgnoredSettings(record.hostConfig),
    // A client's `null` was stored verbatim.
    mounts: record.mounts.map((mount) => ({
      ...mount,
      source: mount.source ?? '',
      propagation: mount.propagation ?? '',
      nonRecursive: mount.nonRecursive ?? false,
    })),
    attachments: completeAttachments(record),
  };
}

/**
 * 582bb62b stored these settings and ignored them; now they would keep the container from starting.
 * `Runtime` stays: a container that asks for a sandboxed runtime is not started without one.
 */
function withoutIgnoredSettings(stored: HostConfig): HostConfig {
  const host = { ...stored };
  if (host.CpuRealtimePeriod) delete host.CpuRealtimePeriod;
  if (host.CpuRealtimeRuntime) delete host.CpuRealtimeRuntime;
  if (host.DeviceRequests?.length) delete host.DeviceRequests;
  if (Object.keys(host.StorageOpt ?? {}).length > 0) delete host.StorageOpt;
  if (host.Isolation !== 'default') delete host.Isolation;
  if (host.UsernsMode !== 'host') delete host.UsernsMode;
  const isOnDefaultBridge = ['', 'default', 'bridge'].includes(host.NetworkMode ?? '');
  if (isOnDefaultBridge && host.Links?.some((link) => !LINK_BY_ID.test(link))) delete host.Links;
  return host;
}

/**
 * Attachments of 582bb62b lack `network` and `address`, without which a container that is attached
 * again loses its aliases and its address. Its sandbox has both.
 */
function completeAttachments({ attachments, networks, sandbox }: ContainerV1): SwarmAttachment[] {
  const keys = Object.keys(networks);
  return attachments.map((stored) => {
    const { networkId } = stored;
    const endpoint = sandbox?.endpoints.find(({ network }) => network.id === networkId);
    const key =
      keys.find((name) => name === endpoint?.network.name) ??
      keys.find((prefix) => networkId.startsWith(prefix));
    const address = endpoint?.addresses[0]?.split('/', 1)[0] ?? '';
    return { network: key ?? networkId, address, ...stored };
  });
}
