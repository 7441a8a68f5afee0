import type * as Api from '../../../../common/api/docker/objects.ts';
import { allowListOf, hasAllowList, parseAllowList } from '../../../../common/edge/allow-lists.ts';
import {
  bindTargetsOf,
  isAddress,
  isIngressPort,
  publishedOn,
} from '../../../../common/edge/published-ports.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { PORT_MAX } from '../../../../common/net/port.ts';
import {
  type PortConfig,
  PortConfig_Protocol as Protocol,
  PortConfig_PublishMode as PublishMode,
} from '../../../../proto/gen/swarm/types.ts';
import { type Complete, nonEmpty, nonZero, onlyTrue, optional, words } from '../common.ts';

const OPTIONS = 'ip=…, iface=…, allow=…, prefer=local, proxy-protocol=v2 or defaults';

const protocols = words(
  { tcp: Protocol.TCP, udp: Protocol.UDP, sctp: Protocol.SCTP },
  { anyCase: true },
);

/** The last four fields are not Docker's. */
export function portToApi(port: PortConfig): Api.EndpointPort {
  return {
    ...nonEmpty('Name', port.name),
    Protocol: protocols.toWord(port.protocol),
    TargetPort: port.targetPort,
    ...nonZero('PublishedPort', port.publishedPort),
    PublishMode: isIngressPort(port) ? 'ingress' : 'host',
    ...optional('HostAddresses', bindTargetsOf(port)),
    ...onlyTrue('PreferLocal', port.preferLocal ?? false),
    ...nonZero('ProxyProtocol', port.proxyProtocol ?? 0),
    ...(hasAllowList(port) && { Allow: allowListOf(port) }),
  };
}

/** What a client leaves out that is not Docker's stays undefined: see `withSettledPorts`. */
export function portFromApi(json: JsonReader): PortConfig {
  const { publishMode, places, clients, preferLocal, proxyProtocol } = modeFromApi(json);
  const sent = json.has('Allow') ? json.strings('Allow') : undefined;
  const allow = sent && clients ? [...sent, ...clients] : (sent ?? clients);
  const port: Complete<PortConfig> = {
    name: json.string('Name'),
    protocol: protocols.fromField(json, 'Protocol', Protocol.TCP),
    targetPort: portNumber(json, 'TargetPort'),
    publishedPort: portNumber(json, 'PublishedPort'),
    publishMode,
    on: undefined,
    preferLocal: json.optionalBoolean('PreferLocal') ?? preferLocal,
    proxyProtocol: proxyVersion(json) ?? proxyProtocol,
    allow: allow && { cidrs: parseAllowList(allow) },
  };
  const names = json.has('HostAddresses') ? json.strings('HostAddresses') : places;
  return names ? publishedOn(port, names) : port;
}

/**
 * A stack file has no fields that Docker does not know, but its client passes on the `mode` of a port as
 * it is written. So the options may follow there: `ingress,ip=10.0.0.5,prefer=local`. Who names one
 * knows of them all, and wants none of the others; `defaults` says only that.
 */
function modeFromApi(json: JsonReader) {
  const [word = '', ...options] = json.string('PublishMode').split(',');
  const places: string[] = [];
  const clients: string[] = [];
  const isComplete = options.length > 0;
  let preferLocal = isComplete ? false : undefined;
  let proxyProtocol = isComplete ? 0 : undefined;
  for (const option of options.map((text) => text.trim())) {
    const [, kind, place] = /^(ip|iface)=(.+)$/.exec(option) ?? [];
    const [, version] = /^proxy-protocol=v([12])$/.exec(option) ?? [];
    if (place && isAddress(place) === (kind === 'ip')) places.push(place);
    else if (option.startsWith('allow=')) clients.push(option.slice('allow='.length));
    else if (version) proxyProtocol = Number(version);
    else if (option === 'prefer=local') preferLocal = true;
    else if (option !== 'defaults')
      json.fail('PublishMode', `ingress or host, optionally followed by ${OPTIONS}`);
  }
  const mode = word.trim().toLowerCase() || 'ingress';
  if (mode !== 'ingress' && mode !== 'host') json.fail('PublishMode', 'one of ingress, host');
  const publishMode = mode === 'host' ? PublishMode.HOST : PublishMode.INGRESS;
  return {
    publishMode,
    places: isComplete ? places : undefined,
    clients: isComplete ? clients : undefined,
    preferLocal,
    proxyProtocol,
  };
}

function proxyVersion(json: JsonReader): number | undefined {
  const version = json.optionalCount('ProxyProtocol');
  return (version ?? 0) <= 2 ? version : json.fail('ProxyProtocol', '1, 2, or 0 for none');
}

function portNumber(json: JsonReader, key: string): number {
  const port = json.count(key);
  return port <= PORT_MAX ? port : json.fail(key, 'a port number up to 65535');
}
