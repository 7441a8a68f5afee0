import { InvalidArgumentError } from 'commander';
import { errorMessage } from '../../common/base/errors.ts';
import {
  type DeviceRequest,
  deviceSource,
  gpuRequest,
} from '../../common/docker/containers/devices.ts';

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

export function parseGpus(text: string): DeviceRequest {
  const request = gpuRequest(text);
  if (request) return request;
  throw new InvalidArgumentError(`"${text}": use all, a count, or device=ID[,ID…].`);
}
