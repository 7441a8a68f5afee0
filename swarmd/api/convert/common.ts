import type * as Api from '../../../common/api/docker/objects.ts';
import { durationNs, nsToDuration } from '../../../common/formats/duration.ts';
import type { JsonReader } from '../../../common/formats/json/reader.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit, type Limit } from '../../../common/limits/limit.ts';
import type { Duration } from '../../../proto/gen/google/protobuf/duration.ts';
import type { Annotations, Driver, GenericResource, Meta } from '../../../proto/gen/swarm/types.ts';
import { rfc3339 } from '../http/time.ts';

/** A message with every field present, if only as `undefined`: a converter cannot forget one. */
export type Complete<T> = { readonly [K in keyof Required<T>]: T[K] };

/**
 * The two directions of an enumeration that the API writes as words. `anyCase` where the engine takes
 * a word in upper case too: it does so for some and not for others.
 */
export function words<E extends number>(
  table: Readonly<Record<string, E>>,
  { anyCase = false } = {},
) {
  const names = new Map<number, string>(
    Object.entries(table).map(([word, value]) => [value, word]),
  );
  return {
    all: Object.keys(table),
    /** '' for a value that has no word. */
    toWord: (value: number) => names.get(value) ?? '',
    /** `fallback` for an absent or empty field; SWM_INVALID_ARGUMENT for a word that is not listed. */
    fromField(reader: JsonReader, key: string, fallback: NoInfer<E>): E {
      const given = reader.string(key);
      const word = anyCase ? given.toLowerCase() : given;
      if (word === '') return fallback;
      const value = Object.hasOwn(table, word) ? table[word] : undefined;
      return value ?? reader.fail(key, `one of ${Object.keys(table).join(', ')}`);
    },
  };
}

/** The fields that every object of a swarm begins with. */
export function metaToApi(meta: Meta | undefined) {
  return {
    Version: { Index: meta?.version?.index ?? 0 },
    CreatedAt: rfc3339(meta?.createdAt),
    UpdatedAt: rfc3339(meta?.updatedAt),
  };
}

export function annotationsToApi(annotations: Annotations | undefined) {
  return {
    ...(annotations?.name ? { Name: annotations.name } : {}),
    Labels: annotations?.labels ?? {},
  };
}

export function annotationsFromApi(json: JsonReader): Annotations {
  return { name: json.string('Name'), labels: json.stringMap('Labels'), indices: [] };
}

export function driverToApi(driver: Driver | undefined): Api.Driver | undefined {
  if (!driver) return undefined;
  const named = driver.name ? { Name: driver.name } : {};
  return { ...named, ...nonEmptyMap('Options', driver.options) };
}

export function driverFromApi(json: JsonReader | undefined): Driver | undefined {
  return json && { name: json.string('Name'), options: json.stringMap('Options') };
}

/** `{ [key]: nanoseconds }`, or nothing when the duration is not set. */
export function durationToApi<K extends string>(key: K, duration: Duration | undefined) {
  return optional(key, duration && durationNs(duration));
}

export function timeToApi<K extends string>(key: K, date: Date | undefined) {
  return optional(key, date && rfc3339(date));
}

export function durationFromApi(json: JsonReader, key: string): Duration | undefined {
  const ns = json.optionalInteger(key);
  return ns === undefined ? undefined : nsToDuration(ns);
}

/** Of a field in which zero is the same as nothing: the default. */
export function nonZeroDurationFromApi(json: JsonReader, key: string): Duration | undefined {
  return json.integer(key) === 0 ? undefined : durationFromApi(json, key);
}

/** For a protobuf `uint32`: a larger value would wrap around on its way to the leader, unnoticed. */
export function uint32FromApi(json: JsonReader, key: string, limit: Limit = CLUSTER_LIMITS.uint32) {
  const value = json.count(key);
  if (value > CLUSTER_LIMITS.uint32.max) checkLimit(limit, key, value);
  return value;
}

export function genericResourcesToApi(
  resources: readonly GenericResource[],
): Api.GenericResource[] {
  return resources.map(({ resource }) => {
    if (resource?.$case === 'named') {
      const { kind, value } = resource.named;
      return { NamedResourceSpec: { Kind: kind, Value: value } };
    }
    if (resource?.$case === 'discrete') {
      const { kind, value } = resource.discrete;
      return { DiscreteResourceSpec: { Kind: kind, Value: value } };
    }
    return {};
  });
}

export function genericResourcesFromApi(items: readonly JsonReader[]): GenericResource[] {
  return items.map((item) => {
    const named = item.object('NamedResourceSpec');
    const discrete = item.object('DiscreteResourceSpec');
    if (named) {
      const value = { kind: named.string('Kind'), value: named.string('Value') };
      return { resource: { $case: 'named', named: value } };
    }
    if (!discrete) return { resource: undefined };
    const value = { kind: discrete.string('Kind'), value: discrete.integer('Value') };
    return { resource: { $case: 'discrete', discrete: value } };
  });
}

// Fields that the API leaves out when they say nothing.

export function optional<K extends string, V>(key: K, value: V | undefined) {
  return (value === undefined ? {} : { [key]: value }) as { [k in K]?: V };
}

export function nonEmpty<K extends string>(key: K, value: string) {
  return optional(key, value || undefined);
}

export function nonZero<K extends string>(key: K, value: number) {
  return optional(key, value || undefined);
}

export function onlyTrue<K extends string>(key: K, value: boolean) {
  return optional(key, value || undefined);
}

export function nonEmptyList<K extends string, V>(key: K, list: readonly V[]) {
  return optional(key, list.length > 0 ? list : undefined);
}

export function nonEmptyMap<K extends string, V>(key: K, map: Readonly<Record<string, V>>) {
  return optional(key, Object.keys(map).length > 0 ? map : undefined);
}
