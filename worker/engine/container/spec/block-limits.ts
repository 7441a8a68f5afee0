import { invalid } from '../../../../common/base/errors.ts';
import { BLKIO_WEIGHT } from '../../../../common/docker/containers/cgroup-options.ts';
import type { OciBlockIo, OciBlockRate } from '../../../runtime/oci/types.ts';
import { exists, readOrEmpty } from '../../../runtime/system/optional-files.ts';
import type { DeviceRate, HostConfig } from '../../types.ts';
import { deviceAt } from './devices.ts';

type DeviceNumbers = Pick<OciBlockRate, 'major' | 'minor'>;

/** Throws SWM_INVALID_ARGUMENT. */
export function checkBlockLimits(host: HostConfig): void {
  const { BlkioWeight: weight = 0, BlkioWeightDevice: weights } = host;
  const { min, max } = BLKIO_WEIGHT;
  for (const { Weight } of [{ Weight: weight }, ...(weights ?? [])]) {
    if (Weight === 0 || (Weight >= min && Weight <= max)) continue;
    throw invalid(`blkio weight must be between ${min} and ${max}, found ${Weight}`);
  }
  const limits = [
    host.BlkioDeviceReadBps,
    host.BlkioDeviceReadIOps,
    host.BlkioDeviceWriteBps,
    host.BlkioDeviceWriteIOps,
  ];
  for (const { Path, Rate } of limits.flatMap((list) => list ?? [])) {
    if (Rate < 0) throw invalid(`the rate of device ${Path} cannot be negative, found ${Rate}`);
  }
}

/**
 * Resolves the devices' current numbers. Throws SWM_INVALID_ARGUMENT for a path that is not a
 * device.
 */
export async function blockLimits(host: HostConfig): Promise<OciBlockIo> {
  const weights = (host.BlkioWeightDevice ?? []).filter(({ Weight }) => Weight > 0);
  const [weightDevice, readBps, readIops, writeBps, writeIops] = await Promise.all([
    Promise.all(weights.map(async (one) => ({ ...(await numbers(one)), weight: one.Weight }))),
    rates(host.BlkioDeviceReadBps),
    rates(host.BlkioDeviceReadIOps),
    rates(host.BlkioDeviceWriteBps),
    rates(host.BlkioDeviceWriteIOps),
  ]);
  const limits = {
    weight: host.BlkioWeight,
    weightDevice,
    throttleReadBpsDevice: readBps,
    throttleReadIOPSDevice: readIops,
    throttleWriteBpsDevice: writeBps,
    throttleWriteIOPSDevice: writeIops,
  };
  return Object.fromEntries(Object.entries(limits).filter(([, value]) => isGiven(value)));
}

/** Only the BFQ and CFQ schedulers have weights per device. On cgroup v2, runc can drop them silently. */
export async function deviceWeightWarnings(host: HostConfig): Promise<string[]> {
  const warnings: string[] = [];
  for (const limit of host.BlkioWeightDevice ?? []) {
    // The start reports a path that is not a disk.
    const device = limit.Weight > 0 && (await numbers(limit).catch(() => undefined));
    if (!device) continue;
    const file = sysfsFile(device, 'queue/scheduler');
    if (/\[[bc]fq]/.test(await readOrEmpty(file))) continue;
    warnings.push(
      `--blkio-weight-device requires the BFQ scheduler on ${limit.Path}: write "bfq" to ${file}.`,
    );
  }
  return warnings;
}

/** A rate of 0 means unlimited. */
function rates(list: DeviceRate[] | null | undefined): Promise<OciBlockRate[]> {
  const limited = (list ?? []).filter(({ Rate }) => Rate > 0);
  return Promise.all(limited.map(async (one) => ({ ...(await numbers(one)), rate: one.Rate })));
}

async function numbers({ Path }: { Path: string }): Promise<DeviceNumbers> {
  const device = await deviceAt(Path, Path);
  if (device?.type !== 'b') throw invalid(`cannot limit "${Path}": not a block device`);
  // The kernel would answer "no such device".
  if (await exists(sysfsFile(device, 'partition'))) {
    throw invalid(`cannot limit "${Path}": it is a partition; name the whole disk`);
  }
  return { major: device.major, minor: device.minor };
}

function sysfsFile({ major, minor }: DeviceNumbers, name: string): string {
  return `/sys/dev/block/${major}:${minor}/${name}`;
}

const isGiven = (value: unknown): boolean =>
  Array.isArray(value) ? value.length > 0 : Boolean(value);
