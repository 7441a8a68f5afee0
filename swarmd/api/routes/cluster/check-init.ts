import { invalid } from '../../../../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { parseCidr } from '../../../../common/net/cidr.ts';
import { admitCluster } from '../../../../manager/index.ts';
import type { ClusterSpec } from '../../../../proto/gen/swarm/specs.ts';
import type { InitRequest } from '../../node-api.ts';

const MIN_DATA_PORT = 1024;
const MAX_DATA_PORT = 49_151;
const MAX_SUBNET_SIZE = 29;
const IPV6_SUBNET_SIZE = 64;

/** Refuses what can never be right; addresses of this machine are checked by the node. */
export function checkInit(init: InitRequest): void {
  const port = init.dataPathPort;
  if (port !== 0 && (port < MIN_DATA_PORT || port > MAX_DATA_PORT)) {
    throw invalid(
      `Datapath port number is not in valid range (${MIN_DATA_PORT}-${MAX_DATA_PORT}) : ${port}`,
    );
  }
  admitCluster(init.spec);
  checkRoot(init.spec);
  checkPools(init);
}

/** No external CA can sign for a root that the swarm generates. */
function checkRoot({ caConfig }: ClusterSpec): void {
  const { externalCas = [], signingCaCert } = caConfig ?? {};
  const [first] = externalCas;
  if (!first || signingCaCert?.length || externalCas.some(({ caCert }) => caCert.length > 0))
    return;
  throw invalid(
    `the external CA at ${first.url} has no cacert, and cannot sign for the root CA that a new swarm generates`,
    'Add cacert=FILE, with the root certificate that it signs for.',
  );
}

function checkPools({ defaultAddrPool, subnetSize }: InitRequest): void {
  checkLimit(CLUSTER_LIMITS.addressPools, 'DefaultAddrPool', defaultAddrPool.length);
  if (subnetSize > MAX_SUBNET_SIZE) {
    const isForIpv6 = defaultAddrPool.some((text) => text.includes(':'));
    const why = isForIpv6 ? ' (it applies to IPv4 only: omit it, IPv6 subnets are always /64)' : '';
    throw invalid(`subnet size is out of range: ${subnetSize}${why}`);
  }
  for (const text of defaultAddrPool) {
    const pool = parseCidr(text);
    if (!pool) {
      throw invalid(
        `invalid default address pool: expected a subnet such as 10.20.0.0/16, found "${text}"`,
      );
    }
    if (pool.family === 6 && pool.prefix > IPV6_SUBNET_SIZE) {
      throw invalid(
        `the default address pool ${text} is too small: IPv6 subnets are /${IPV6_SUBNET_SIZE}`,
      );
    }
    if (subnetSize !== 0 && pool.family === 4 && subnetSize < pool.prefix) {
      throw invalid(`subnet size is out of range: ${subnetSize} (the pool ${text} is smaller)`);
    }
  }
}
