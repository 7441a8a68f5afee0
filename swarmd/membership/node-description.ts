import { splitPair } from '../../common/base/text.ts';
import { FEATURE_LEVEL } from '../../common/base/version.ts';
import { LOG_DRIVERS } from '../../common/docker/logs/log-config.ts';
import { canonicalBindTarget, isAddress } from '../../common/edge/published-ports.ts';
import { isUnspecifiedAddress } from '../../common/net/unspecified-address.ts';
import type { SecurityConfig } from '../../manager/index.ts';
import {
  type InterfaceAddress,
  type NodeDescription,
  type NodeListener,
  type NodeTLSInfo,
  PortConfig_Protocol as Protocol,
} from '../../proto/gen/swarm/types.ts';
import type { SystemInfo } from '../api/node-api.ts';
import type { TcpListener } from '../machine/addresses.ts';

/** What the scheduler's plugin filter may find on a node of ours. */
const PLUGINS = [
  { type: 'Network', name: 'bridge' },
  { type: 'Network', name: 'host' },
  { type: 'Network', name: 'null' },
  { type: 'Network', name: 'overlay' },
  { type: 'Volume', name: 'local' },
  ...LOG_DRIVERS.map((name) => ({ type: 'Log', name })),
];

interface HostNetwork {
  readonly peerId: string;
  /** That this node has the key of the peer id. */
  readonly proof: Buffer;
  readonly addr: string; // host:port
  readonly dataPathAddr: string;
  readonly espNonce: Buffer;
  readonly wireguardKey: Buffer;
  readonly listeners?: readonly TcpListener[];
  readonly clones?: readonly string[] | undefined;
  readonly routes: readonly string[];
  readonly addresses?: readonly string[];
  readonly portsInUse: readonly string[];
  readonly publicAddresses?: readonly InterfaceAddress[];
}

/** What a node tells the managers of itself. */
export function describeNode(
  system: SystemInfo,
  { routes, portsInUse, clones = [], listeners = [], publicAddresses = [], ...gossip }: HostNetwork,
  tls: Pick<SecurityConfig, 'rootCaPem' | 'issuer'>,
): NodeDescription {
  const ips = gossip.addresses?.filter((ip) => ip !== gossip.dataPathAddr) ?? [];
  return {
    hostname: system.hostname,
    platform: { architecture: system.architecture, os: 'linux' },
    resources: {
      nanoCpus: system.cpus * 1e9,
      memoryBytes: system.memoryBytes,
      generic: [...system.genericResources],
    },
    engine: {
      engineVersion: system.version,
      labels: Object.fromEntries(system.labels.map(splitPair)),
      plugins: PLUGINS,
    },
    tlsInfo: tlsInfo(tls),
    fips: false,
    csiInfo: [],
    gossipPeerId: gossip.peerId,
    gossipAddr: gossip.addr,
    dataPathAddr: gossip.dataPathAddr,
    ...(ips.length > 0 && { otherAddrs: { ips } }),
    gossipProof: gossip.proof,
    espNonce: gossip.espNonce,
    routes,
    portsInUse: [...portsInUse],
    ...(publicAddresses.length > 0 && { publicAddresses: { items: [...publicAddresses] } }),
    clones,
    listeners: listeners.map(describeListener),
    wireguardKey: gossip.wireguardKey,
    featureLevel: FEATURE_LEVEL,
  };
}

function describeListener({ name, host, port }: TcpListener): NodeListener {
  const ip = isAddress(host) && !isUnspecifiedAddress(host) ? canonicalBindTarget(host) : '';
  return { name, protocol: Protocol.TCP, port, ip };
}

/** Whom this node trusts, and who signed its certificate, as `node inspect` shows them. */
function tlsInfo({ rootCaPem, issuer }: Pick<SecurityConfig, 'rootCaPem' | 'issuer'>): NodeTLSInfo {
  const none = Buffer.alloc(0);
  return {
    trustRoot: Buffer.from(rootCaPem),
    certIssuerSubject: issuer?.subject ?? none,
    certIssuerPublicKey: issuer?.publicKey ?? none,
  };
}
