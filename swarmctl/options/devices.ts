import { InvalidArgumentError } from 'commander';
import { type DeviceRequest, deviceSource, gpuRequest } from '../../common/docker/devices.ts';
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

export function parseGpus(text: string): DeviceRequest {
  const request = gpuRequest(text);
  if (request) return request;
  throw new InvalidArgumentError(`"${text}": use all, a count, or device=ID[,ID…].`);
}
