import { conflict, forbidden, invalid } from '../../common/base/errors.ts';
import { targetOf } from '../../common/cluster/data-path.ts';
import { checkOverlayMtu } from '../../common/cluster/overlay-mtu.ts';
import { checkNetworkOptions } from '../../common/docker/networks/network-options.ts';
import { CLUSTER_LIMITS as LIMITS } from '../../common/limits/cluster.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { Network } from '../../proto/gen/swarm/objects.ts';
import { NetworkSpec } from '../../proto/gen/swarm/specs.ts';
import { findIngress } from '../model/networks/networks.ts';
import { sizeOf } from '../store/encoding/sizes.ts';
import { refuseTakenName } from '../store/transaction.ts';
import type { ReadTx, WriteTx } from '../store/types.ts';
import { admitFeatures } from './feature-gate.ts';
import { fieldsOver, sizeOver } from './field-limits.ts';
import { validateDnsName } from './names.ts';
import { amountOver, refuseNew, type Violations } from './violations.ts';

export const PREDEFINED_LABEL = 'com.docker.swarm.predefined';
const INTERNAL_LABEL = 'com.docker.swarm.internal';
const PREDEFINED = ['bridge', 'host', 'none', 'default'];
const DRIVERS = ['', 'overlay', 'bridge'];

/** A new network, still without its subnets. Its spec is never updated. */
export function admitNetwork(tx: WriteTx, id: string, spec: NetworkSpec): Network {
  refuseNew(networkOverLimits(spec));
  validateNetwork(spec);
  const ingress = spec.ingress ? findIngress(tx) : undefined;
  if (ingress) {
    throw conflict(`ingress network (${ingress.spec?.annotations?.name}) is already present`);
  }
  checkLimit(LIMITS.networks, 'Networks', tx.count('network') + 1);
  refuseNarrow(tx, spec);
  const network = { ...Network.fromPartial({ id }), spec };
  refuseTakenName(tx, 'network', network);
  admitFeatures(tx, 'network', { before: undefined, after: network });
  return network;
}

/**
 * What can be told from the spec alone; its subnets are checked when they are allocated.
 * Throws SWM_INVALID_ARGUMENT or SWM_PERMISSION_DENIED.
 */
export function validateNetwork(spec: NetworkSpec): void {
  const name = validateDnsName(spec.annotations);
  if (PREDEFINED.includes(name)) {
    throw forbidden(`${name} is a pre-defined network and cannot be created`);
  }
  for (const label of [PREDEFINED_LABEL, INTERNAL_LABEL]) {
    if (spec.annotations?.labels[label] !== undefined) {
      throw forbidden(`label ${label} is reserved for predefined networks`);
    }
  }
  const driver = spec.driverConfig?.name ?? '';
  if (!DRIVERS.includes(driver)) {
    throw invalid(`network driver "${driver}" is not supported in swarm mode`);
  }
  if (spec.ipv4Disabled) validateIpv6Alone(spec);
  if (driver === 'bridge') validateBridge(spec);
  checkNetworkOptions(spec.driverConfig?.options ?? {}, { ipv6: spec.ipv6Enabled, driver });
  if (spec.ingress && spec.attachable) throw invalid('ingress network cannot be attachable');
  if (spec.ingress && spec.internal) {
    throw invalid(
      'the ingress network cannot be internal: tasks could not reply to their clients',
      'Omit --internal.',
    );
  }
}

function validateIpv6Alone({ driverConfig, ingress, ipv6Enabled }: NetworkSpec): void {
  if (!ipv6Enabled) throw invalid('IPv4 or IPv6 must be enabled');
  if (ingress) throw invalid('the ingress network requires IPv4: omit --ipv4=false');
  if (driverConfig?.name === 'bridge') {
    throw invalid('IPv4 cannot be disabled in a Swarm scoped network with the driver bridge');
  }
}

/** Each node makes one for itself, chooses its subnet there, and has IPv4 only. */
function validateBridge({ ingress, ipam, ipv6Enabled }: NetworkSpec): void {
  if (ingress) throw invalid('the ingress network requires the overlay driver, not bridge');
  const ipv6 = ipam?.configs.find(({ subnet }) => subnet.includes(':'));
  if (ipv6Enabled && !ipv6)
    throw invalid(
      'swarm-scoped bridge networks support IPv4 only: omit --ipv6, or enable_ipv6 in a Compose file',
    );
  if (ipv6)
    throw invalid(
      `the subnet ${ipv6.subnet} is IPv6, and swarm-scoped bridge networks support IPv4 only`,
    );
}

export function* networkOverLimits(spec: NetworkSpec): Violations {
  const configs = spec.ipam?.configs ?? [];
  yield* amountOver(LIMITS.subnets, 'IPAM.Config', configs.length);
  const aux = configs.reduce((sum, { reserved }) => sum + Object.keys(reserved).length, 0);
  yield* amountOver(LIMITS.auxAddresses, 'IPAM.Config.AuxiliaryAddresses', aux);
  yield* fieldsOver(spec);
  yield* sizeOver(LIMITS.networkSpecBytes, 'Network', spec, sizeOf(NetworkSpec, spec));
}

/** The headers depend on the family by which the nodes reach each other, which is the same for all. */
function refuseNarrow(tx: ReadTx, { driverConfig, ipv6Enabled: ipv6 }: NetworkSpec): void {
  if (driverConfig?.name === 'bridge') return;
  const isOverIpv6 = [...tx.all('node')].some(({ description }) =>
    description?.dataPathAddr.includes(':'),
  );
  const [cluster] = tx.all('cluster');
  const encryptionStage = targetOf(cluster?.spec?.dataPath).encryption;
  checkOverlayMtu({ options: driverConfig?.options ?? {}, isOverIpv6, encryptionStage }, { ipv6 });
}
