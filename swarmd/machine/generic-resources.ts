import { append } from '../../common/base/group-by.ts';
import { deviceSource, namesDevice } from '../../common/docker/containers/devices.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type { GenericResource } from '../../proto/gen/swarm/types.ts';

const TERM = /^([^=\s]+)=(\S+)$/;
const AMOUNT = /^\d+$/;

/**
 * What a node offers beside CPUs and memory. `disk=3` is an amount; every other term of a kind names one
 * thing: `seat=A1`, or a device: `gpu=vendor.com/gpu=0`. Throws an Error for a term that is neither,
 * for a kind that is both, and for a device that is offered twice.
 */
export function parseGenericResources(terms: readonly string[]): GenericResource[] {
  const values = new Map<string, string[]>();
  const devices = new Set<string>();
  for (const term of terms) {
    const [, kind, value] = TERM.exec(term) ?? [];
    if (!kind || !value || (value.includes('=') && !namesDevice(value))) {
      throw new Error(`Expected kind=value (gpu=GPU-1, disk=3), not ${term}.`);
    }
    if (namesDevice(value)) {
      const device = deviceSource(value);
      if (devices.has(device)) throw new Error(`The device ${device} is offered twice.`);
      devices.add(device);
    }
    append(values, kind, value);
  }
  return [...values].flatMap(([kind, list]) => resourcesOf(kind, list));
}

function resourcesOf(kind: string, values: readonly string[]): GenericResource[] {
  const [first = ''] = values;
  if (values.length === 1 && AMOUNT.test(first)) {
    checkLimit(CONFIG_FILE_LIMITS.resourceAmount, kind, BigInt(first));
    return [{ resource: { $case: 'discrete', discrete: { kind, value: Number(first) } } }];
  }
  if (values.some((value) => AMOUNT.test(value)) || new Set(values).size < values.length) {
    throw new Error(
      `${kind} must be one count or a list of distinct names, not ${values.join(', ')}.`,
    );
  }
  return values.map((value) => ({ resource: { $case: 'named', named: { kind, value } } }));
}
