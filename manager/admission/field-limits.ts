import { capitalize } from '../../common/base/text.ts';
import { durationMs } from '../../common/formats/duration.ts';
import { isNumber } from '../../common/formats/json/large-integer.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import type { Limit } from '../../common/limits/limit.ts';
import type { Duration } from '../../proto/gen/google/protobuf/duration.ts';
import {
  amountOver,
  headroomOf,
  type Violation,
  type Violations,
  valueOver,
} from './violations.ts';

/**
 * Limits by the name of a protobuf field: on the value of a number or duration, or on the length of a
 * string, list or map. `name[]` is each entry of a list. Every other duration, list and map has
 * the general limit of its type, so a new field is bounded from the start. Other integers have 64 bits.
 */
export type FieldLimits = Readonly<Record<string, Limit>>;

/** Fields whose keys are the user's. */
const MAPS = new Set(['labels', 'options', 'sysctls', 'reserved', 'driverAttachmentOpts']);

/** Where the API's name is not the capitalized protobuf name; '' where the API has no such level. */
const API_NAMES: Readonly<Record<string, string>> = {
  annotations: '',
  runtime: '',
  preference: '',
  resource: '',
  pullOptions: '',
  on: '',
  cidrs: '',
  items: '',
  task: 'TaskTemplate',
  container: 'ContainerSpec',
  endpoint: 'EndpointSpec',
  update: 'UpdateConfig',
  rollback: 'RollbackConfig',
  restart: 'RestartPolicy',
  generic: 'GenericResources',
  discrete: 'DiscreteResourceSpec',
  nanoCpus: 'NanoCPUs',
  pidsLimit: 'Pids',
  dnsConfig: 'DNSConfig',
  driverAttachmentOpts: 'DriverOpts',
  names: 'HostAddresses',
  registryAuth: 'X-Registry-Auth',
  ipam: 'IPAM',
  reserved: 'AuxiliaryAddresses',
  caConfig: 'CAConfig',
  externalCas: 'ExternalCAs',
};

/** Every field of `spec` that is over its limit. */
export function fieldsOver(spec: object, limits: FieldLimits = {}): Violations {
  const found: Violation[] = [];
  const path: string[] = [];
  const check = (over: typeof valueOver, name: string, amount: number, general?: Limit) => {
    const limit = limits[name] ?? general;
    if (limit && amount > limit.max) found.push(...over(limit, apiName(path), amount));
  };
  const visit = (name: string, value: unknown): void => {
    if (isNumber(value)) {
      check(valueOver, name, value);
    } else if (typeof value === 'string') {
      check(
        valueOver,
        name,
        limits[name]?.unit === 'bytes' ? Buffer.byteLength(value) : value.length,
      );
    } else if (!isComposite(value)) return;
    else if (Array.isArray(value)) {
      check(amountOver, name, value.length, CLUSTER_LIMITS.listEntries);
      for (const entry of value) visit(`${name}[]`, entry);
    } else if (MAPS.has(name)) {
      check(amountOver, name, Object.keys(value).length, CLUSTER_LIMITS.listEntries);
    } else if (isDuration(value)) {
      check(valueOver, name, durationMs(value, 0) / 1000, CLUSTER_LIMITS.duration);
    } else {
      for (const key in value) {
        path.push(key);
        visit(key, value[key]);
        path.pop();
      }
    }
  };
  visit('', spec);
  return found;
}

/** The violation if `spec`, encoded in `bytes`, is too large. It names the field that has most of them. */
export function sizeOver(limit: Limit, name: string, spec: object, bytes: number): Violations {
  if (bytes <= limit.max) return [];
  const largest = apiName(largestField(spec, bytes));
  const field = largest ? `${name} (mostly ${largest})` : name;
  return amountOver(limit, field, bytes, headroomOf(bytes));
}

function largestField(value: unknown, total: number): string[] {
  if (!isComposite(value)) return [];
  const [key, field] = Object.entries(value).find(([, field]) => weight(field) > total / 2) ?? [];
  if (key === undefined) return [];
  if (Array.isArray(value)) return largestField(field, total);
  return [key, ...(MAPS.has(key) ? [] : largestField(field, total))];
}

/** Roughly the encoded size. */
function weight(value: unknown, isMap = false): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length;
  if (!isComposite(value)) return value ? 3 : 0;
  let sum = 0;
  for (const key in value) {
    // No field name is this long: it is the key of a map.
    sum += weight(value[key], MAPS.has(key)) + (isMap || key.length > 64 ? key.length : 0);
  }
  return sum;
}

function apiName(path: readonly string[]): string {
  const names = path.map((key) => API_NAMES[key] ?? capitalize(key));
  return names.filter(Boolean).join('.');
}

function isComposite(value: unknown): value is Record<string, unknown> {
  return (
    typeof value === 'object' &&
    value !== null &&
    !(value instanceof Uint8Array) &&
    !isNumber(value)
  );
}

function isDuration(value: object): value is Duration {
  return 'seconds' in value && 'nanos' in value;
}

/** Whether a spec, or a part of one, has an integer beyond 2^53. */
export function hasUnsafeInteger(value: unknown): boolean {
  if (isNumber(value)) return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  return isComposite(value) && Object.values(value).some(hasUnsafeInteger);
}

export function negative(duration: Duration | undefined): boolean {
  return durationMs(duration, 0) < 0;
}
