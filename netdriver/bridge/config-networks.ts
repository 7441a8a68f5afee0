import { forbidden, SwarmError } from '../../common/base/errors.ts';
import type { LocalNetwork, LocalNetworkSpec, SubnetConfig } from '../base/types.ts';

/** A network that only holds settings, with its subnets as they were given. */
export function configNetwork(
  spec: LocalNetworkSpec,
): Omit<LocalNetworkSpec, 'subnets'> & { subnets: SubnetConfig[] } {
  if (spec.configFrom) {
    throw forbidden('a configuration network cannot depend on another configuration network');
  }
  const subnets = spec.subnets.map((subnet) => ({ subnet: '', gateway: '', ...subnet }));
  return { ...spec, subnets };
}

/**
 * `spec` with the settings of `source`, the network that it names. Throws SWM_NOT_FOUND when there is
 * none, and SWM_PERMISSION_DENIED for a spec that has settings of its own.
 */
export function configured(
  spec: LocalNetworkSpec,
  source: LocalNetwork | undefined,
): LocalNetworkSpec {
  if (!source?.configOnly) {
    const message = `configuration network "${spec.configFrom}" does not exist`;
    throw new SwarmError('SWM_NOT_FOUND', message);
  }
  if (Object.keys(spec.options).length > 0) {
    throw forbidden(
      'network driver options are not supported if the network depends on a configuration network',
    );
  }
  if (spec.subnets.length > 0 || Object.keys(spec.labels).length > 0) {
    throw forbidden(
      'user specified configurations are not supported if the network depends on a configuration network',
    );
  }
  const { ipv4Disabled, ipv6, labels, options, subnets } = source;
  const families = { ...(ipv6 ? { ipv6 } : {}), ...(ipv4Disabled ? { ipv4Disabled } : {}) };
  return { ...spec, ...families, labels, options, subnets };
}
