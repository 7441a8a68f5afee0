import { invalid } from '../../base/errors.ts';

/** The container label that lists a service's devices, separated by commas. */
export const DEVICES_LABEL = 'swarm.devices';

/** `vendor/class` of the Container Device Interface. */
const CDI_KIND = /^[a-z](?:[\w.-]*[a-z0-9])?\/[a-z0-9](?:[\w.-]*[a-z0-9])?$/i;
const CDI_DEVICE = /^[a-z0-9](?:[\w.:-]*[a-z0-9])?$/i;

export interface DeviceMapping {
  PathOnHost: string;
  PathInContainer: string;
  CgroupPermissions: string;
}

/** A rule of the device cgroup. An absent number matches any. */
interface DeviceRule {
  allow: true;
  type: string;
  major?: number;
  minor?: number;
  access: string;
}

/** Devices by name or by count, as `--device CDI-NAME` and `--gpus` send them. */
export interface DeviceRequest {
  Driver?: string;
  /** -1 is all. */
  Count?: number;
  DeviceIDs?: string[] | null;
  /** Alternatives, each a list of capabilities that are all required. */
  Capabilities?: string[][] | null;
  Options?: Record<string, string> | null;
}

/** Whether `text` is a fully qualified CDI device name: `vendor.com/gpu=0`. */
export function isCdiName(text: string): boolean {
  const [kind = '', device = '', ...rest] = text.split('=');
  return rest.length === 0 && CDI_KIND.test(kind) && CDI_DEVICE.test(device);
}

/** Parses HOST[:CONTAINER][:PERMISSIONS]. Throws SWM_INVALID_ARGUMENT. */
function parseMapping(text: string): DeviceMapping {
  const [host = '', ...rest] = text.split(':');
  const permissions = /^[rwm]{1,3}$/.test(rest.at(-1) ?? '') ? (rest.pop() as string) : 'rwm';
  const [container = host, ...more] = rest;
  if (host.startsWith('/') && container.startsWith('/') && more.length === 0) {
    return { PathOnHost: host, PathInContainer: container, CgroupPermissions: permissions };
  }
  throw invalid(
    `invalid device ${JSON.stringify(text)}: use HOST[:CONTAINER][:PERMISSIONS] with absolute paths, or a CDI name such as vendor.com/gpu=0`,
  );
}

/** The CDI name or the host path of a device. Throws SWM_INVALID_ARGUMENT for an invalid one. */
export function deviceSource(text: string): string {
  return isCdiName(text) ? text : parseMapping(text).PathOnHost;
}

/** The `HostConfig` fields for `--device` values. Throws SWM_INVALID_ARGUMENT. */
export function deviceConfig(texts: readonly string[]): {
  Devices?: DeviceMapping[];
  DeviceRequests?: DeviceRequest[];
} {
  const DeviceIDs = texts.filter(isCdiName);
  const Devices = texts.filter((text) => !isCdiName(text)).map(parseMapping);
  return {
    ...(Devices.length > 0 ? { Devices } : {}),
    ...(DeviceIDs.length > 0 ? { DeviceRequests: [{ Driver: 'cdi', DeviceIDs }] } : {}),
  };
}

/** Throws SWM_INVALID_ARGUMENT unless `text` has the form `c 1:3 rwm`. */
export function parseDeviceRule(text: string): DeviceRule {
  const [, type, major, minor, access] =
    /^([abc]) (\d+|\*):(\d+|\*) ([rwm]{1,3})$/.exec(text) ?? [];
  if (!type || !access) {
    const message = `invalid device cgroup rule format: '${text}'`;
    throw invalid(message, "Use the format 'c 1:3 rwm'.");
  }
  return {
    allow: true,
    type,
    ...(major === '*' ? {} : { major: Number(major) }),
    ...(minor === '*' ? {} : { minor: Number(minor) }),
    access,
  };
}

/** Parses `--gpus`: all, a count, or device=ID[,ID…], which Docker wants in double quotes. */
export function gpuRequest(text: string): DeviceRequest | undefined {
  const [, count, ids] =
    /^"?(?:(?:count=)?(all|\d+)|device=([^=",]+(?:,[^=",]+)*))"?$/.exec(text) ?? [];
  const Capabilities = [['gpu']];
  if (ids) return { DeviceIDs: ids.split(','), Capabilities };
  return count ? { Count: count === 'all' ? -1 : Number(count), Capabilities } : undefined;
}

/** Whether the name of a generic resource is a device; other names are only accounted. */
export function namesDevice(resourceName: string): boolean {
  return resourceName.startsWith('/dev/') || isCdiName(resourceName);
}
