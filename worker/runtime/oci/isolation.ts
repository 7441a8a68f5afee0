import { SwarmError } from '../../../common/errors.ts';
import type { HostConfig } from '../config-types.ts';
import { parseDeviceRule } from './resources.ts';

/**
 * Refuses what asks for another kind of isolation, or for devices, that this engine does not
 * have: a container that was to run in a virtual machine must not run without one. Throws
 * SWM_INVALID_ARGUMENT or SWM_NOT_IMPLEMENTED.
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
  if (DeviceRequests && DeviceRequests.length > 0) {
    throw notImplemented(
      'devices can only be specified by path (--device), not by driver or capability (--gpus)',
    );
  }
}

const notImplemented = (message: string) => new SwarmError('SWM_NOT_IMPLEMENTED', message);
