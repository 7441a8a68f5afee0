import { InvalidArgumentError } from 'commander';
import { type DeviceRequest, deviceSource } from '../../common/docker/devices.ts';
import { errorMessage } from '../../common/errors.ts';

export const DEVICE_SYNTAX = 'HOST[:CONTAINER][:rwm], or a CDI name such as vendor.com/gpu=0';

/** Validates a `--device` value. */
export function parseDevice(text: string): string {
  try {
    deviceSource(text);
    return text;
  } catch (error) {
    throw new InvalidArgumentError(`${errorMessage(error)}.`);
  }
}

/** `--gpus`: all, a count, or device=ID[,ID…], which Docker wants in double quotes. */
export function parseGpus(text: string): DeviceRequest {
  const [, count, ids] =
    /^"?(?:(?:count=)?(all|\d+)|device=([^=",]+(?:,[^=",]+)*))"?$/.exec(text) ?? [];
  const Capabilities = [['gpu']];
  if (ids) return { DeviceIDs: ids.split(','), Capabilities };
  if (count) return { Count: count === 'all' ? -1 : Number(count), Capabilities };
  throw new InvalidArgumentError(`"${text}": use all, a count, or device=ID[,ID…].`);
}
