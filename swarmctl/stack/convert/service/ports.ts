import type { EndpointPort, EndpointSpec } from '../../../../common/api/docker/service-spec.ts';
import { compact } from '../../../../common/base/compact.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { isDeviceName } from '../../../../common/docker/networks/network-options.ts';
import { parseAllowList } from '../../../../common/edge/allow-lists.ts';
import { PORT_MAX } from '../../../../common/net/port.ts';
import { isUnspecifiedAddress } from '../../../../common/net/unspecified-address.ts';
import type { Port } from '../../../compose/project.ts';
import { EXTENSION, optionsOf } from '../extensions.ts';
import type { Report } from '../report.ts';
import type { ServiceScope } from '../scope.ts';
import { nonEmpty, sortedBy } from '../values.ts';

export function convertEndpoint(scope: ServiceScope): EndpointSpec {
  const mode = scope.service.deploy?.endpoint_mode?.toLowerCase() || undefined;
  const Mode = scope.report.at('deploy', 'endpoint_mode').oneOf(mode, ['vip', 'dnsrr']);
  return compact({ Mode, Ports: nonEmpty(convertPorts(scope, Mode === 'dnsrr')) });
}

function convertPorts({ service, report }: ServiceScope, isDnsrr: boolean): EndpointPort[] {
  const { ports = [], network_mode } = service;
  const byNumber = new Map<string | number, EndpointPort>();
  for (const [index, written] of ports.entries()) {
    const at = report.at('ports', index);
    const port = convertPort(written, at);
    if (network_mode === 'none' || (network_mode === 'host' && port.PublishMode !== 'host')) {
      report.at('ports').warn(`not published: network_mode is ${network_mode}`);
      continue;
    }
    if (isDnsrr && port.PublishMode === 'ingress') {
      at.refuse('the routing mesh requires a VIP: use mode: host, or endpoint_mode: vip');
    }
    const key = port.PublishedPort ? `${port.PublishedPort}/${port.Protocol}` : index;
    const earlier = byNumber.get(key);
    if (
      earlier &&
      (earlier.TargetPort !== port.TargetPort || earlier.PublishMode !== port.PublishMode)
    ) {
      at.refuse(`${key} is already published for port ${earlier.TargetPort}`);
    }
    if (earlier && earlier.Allow?.join() !== port.Allow?.join()) {
      at.refuse(`${key} is already published with another allow list: a port has only one`);
    }
    byNumber.set(key, earlier ? merged(earlier, port) : port);
  }
  return sortedBy([...byNumber.values()], ({ PublishedPort = 0 }) => PublishedPort);
}

/** Compose has an entry for each address of a port, and Swarm one entry with all of them. */
function merged(a: EndpointPort, b: EndpointPort): EndpointPort {
  const HostAddresses = a.HostAddresses &&
    b.HostAddresses && [...new Set([...a.HostAddresses, ...b.HostAddresses])];
  return compact({ ...a, ...b, HostAddresses });
}

function convertPort(port: Port, report: Report): EndpointPort {
  const { prefer, proxy_protocol, interfaces, allow } = optionsOf(
    'services.*.ports[]',
    port,
    report,
  );
  const options = report.at(EXTENSION);
  const version = options.at('proxy_protocol').oneOf(proxy_protocol, ['v1', 'v2']);
  const address = port.host_ip && !isUnspecifiedAddress(port.host_ip) ? [port.host_ip] : [];
  return compact({
    Name: port.name,
    Protocol:
      report.at('protocol').oneOf(port.protocol.toLowerCase(), ['tcp', 'udp', 'sctp']) ?? '',
    TargetPort: port.target,
    PublishedPort: publishedPort(port.published, report.at('published')),
    PublishMode: report.at('mode').oneOf(port.mode, ['ingress', 'host']) ?? '',
    HostAddresses: nonEmpty([...address, ...interfaceNames(interfaces, options.at('interfaces'))]),
    PreferLocal: options.at('prefer').oneOf(prefer, ['local']) && true,
    ProxyProtocol: version && Number(version.slice(1)),
    Allow: allowList(allow, options.at('allow')),
  });
}

function publishedPort(text: string | undefined, report: Report): number | undefined {
  if (!text) return undefined;
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  if (!(Number(first) <= PORT_MAX)) return report.refuse(`${JSON.stringify(text)} is not a port`);
  if (last !== first) report.warn(`only port ${first} is published, for all replicas`);
  return Number(first) || undefined;
}

/** An empty list is refused: it may come from an unset variable, and would open the port. */
function allowList(value: unknown, report: Report): string[] | undefined {
  if (value === undefined) return undefined;
  const items: unknown[] = [value].flat();
  if (items.length === 0 || !items.every((item) => typeof item === 'string'))
    return report.refuse('expected a list of addresses or ranges, such as [10.0.0.0/8]');
  try {
    return parseAllowList(
      items.flatMap((item) => item.trim().split(/[\s,]+/)),
      'each client',
    );
  } catch (error) {
    return report.refuse(errorMessage(error));
  }
}

function interfaceNames(value: unknown, report: Report): string[] {
  const names: unknown[] = [value ?? []].flat();
  if (names.every((name) => typeof name === 'string' && isDeviceName(name)))
    return names as string[];
  return report.refuse('expected a list of interface names') ?? [];
}
