import { SwarmError } from '../../../common/base/errors.ts';
import { parseDeviceRule } from '../../../common/docker/containers/devices.ts';
import type { HostConfig } from '../config-types.ts';
import { checkDeviceRequest } from './cdi/requests.ts';

/**
 * Refuses isolation modes and device requests that this engine does not have: a container that asks
 * for a VM must not run without one. Throws SWM_INVALID_ARGUMENT.
 */
export function checkIsolation(host: HostConfig): void {
  for (const rule of host.DeviceCgroupRules ?? []) parseDeviceRule(rule);
  const { DeviceRequests, Isolation = '', UsernsMode = '' } = host;
  if (!['', 'default'].includes(Isolation)) {
    throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid isolation '${Isolation}' on Linux`);
  }
  if (!['', 'host'].includes(UsernsMode)) {
    throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid user namespace mode: ${UsernsMode}`);
  }
  for (const request of DeviceRequests ?? []) checkDeviceRequest(request);
}
