import { isIP } from 'node:net';
import type { EndpointPort } from '../../common/api/docker/objects.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { isDeviceName } from '../../common/docker/networks/network-options.ts';
import { parseAllowList } from '../../common/edge/allow-lists.ts';
import { isUnspecifiedAddress } from '../../common/net/unspecified-address.ts';
import { parseFields } from './parse.ts';
import {
  expandPortSpec,
  type Fail,
  failOption,
  type PortSpec,
  splitPortSpec,
} from './port-spec.ts';

/**
 * `--publish` of services: [[ip:]published:]target[/proto], ranges, or target=…, with published=…,
 * protocol=…, name=…, mode=…, ip=…, iface=…, allow=…, prefer=local, proxy-protocol=v2.
 */
export function parsePublish(text: string): EndpointPort[] {
  return text.includes('=') ? parseLong(text) : servicePorts(splitPortSpec(text), failOption(text));
}

/** What `--publish-rm` names. An absent field matches any value. */
export type PortRemoval = Omit<EndpointPort, 'PublishMode'> & { readonly PublishMode?: string };

export function parsePortRemoval(text: string): PortRemoval[] {
  const hasMode = parseFields(text).some(([key]) => key === 'mode');
  return parsePublish(text).map(({ PublishMode, ...port }) =>
    hasMode ? { ...port, PublishMode } : port,
  );
}

function parseLong(text: string): EndpointPort[] {
  const fail: Fail = failOption(text);
  let target: string | undefined;
  let published: string | undefined;
  let protocol = 'tcp';
  const addresses: string[] = [];
  const clients: string[] = [];
  const options: { -readonly [K in keyof EndpointPort]?: EndpointPort[K] } = {};
  for (const [key, value] of parseFields(text)) {
    if (key === 'target') target = decimal(value);
    else if (key === 'published') published = decimal(value);
    else if (key === 'protocol') protocol = value;
    else if (key === 'name') options.Name = value;
    else if (key === 'ip') addresses.push(ipAddress(value, fail));
    else if (key === 'allow') clients.push(value.trim());
    else if (key === 'prefer' && value === 'local') options.PreferLocal = true;
    else if (key === 'proxy-protocol') options.ProxyProtocol = proxyProtocol(value, fail);
    else if (key === 'iface') addresses.push(device(value, fail));
    else if (key === 'mode' && /^(ingress|host)$/.test(value)) options.PublishMode = value;
    else if (isIP(key.replace(/\/\d+$/, ''))) fail(`repeat allow= or ip= before ${key}`);
    else if (key.includes(':')) fail('options require the long form: published=PORT,target=PORT,…');
    else fail(`invalid field "${key}=${value}"`);
  }
  if (target === undefined) fail('missing mandatory field "target"');
  if (addresses.length > 0) options.HostAddresses = addresses;
  if (clients.length > 0) options.Allow = allowList(clients, fail);
  const ports = servicePorts({ published, target, protocol }, fail);
  return ports.map((port) => ({ ...port, ...options }));
}

function servicePorts(spec: PortSpec, fail: Fail): EndpointPort[] {
  return expandPortSpec(spec, fail).map(({ ip, published, target, protocol }) => {
    if (published?.includes('-')) fail('the two ranges differ in length');
    return {
      Protocol: protocol,
      TargetPort: target,
      ...(published ? { PublishedPort: Number(published) } : {}),
      PublishMode: 'ingress',
      ...(ip && !isUnspecifiedAddress(ip) ? { HostAddresses: [ip] } : {}),
    };
  });
}

/** The long form accepts any spelling of a number, such as ` 80` or `0x50`. */
function decimal(range: string): string {
  return range
    .split(/-(.*)/, 2)
    .map((port) => Number(port) || port)
    .join('-');
}

function allowList(clients: readonly string[], fail: Fail): string[] {
  try {
    return parseAllowList(clients);
  } catch (error) {
    return fail(errorMessage(error));
  }
}

function device(text: string, fail: Fail): string {
  return isDeviceName(text) ? text : fail(`"${text}" is not a valid interface name`);
}

function ipAddress(text: string, fail: Fail): string {
  return isIP(text) ? text : fail(`"${text}" is not an IP address`);
}

function proxyProtocol(text: string, fail: Fail): number {
  if (text === 'v1' || text === 'v2') return Number(text.slice(1));
  return fail(`proxy-protocol must be v1 or v2, not "${text}"`);
}
