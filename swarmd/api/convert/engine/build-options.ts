import { JsonReader } from '../../../../common/formats/json/reader.ts';
import type { BuildLimits, BuildOptions } from '../../../../worker/index.ts';
import { notImplemented } from '../../http/errors.ts';
import type { Query } from '../../http/query.ts';
import { hostFields } from './container-fields.ts';

/** What clients may send and this engine cannot do, with the values that say nothing. */
const REFUSED: readonly (readonly [key: string, empty: readonly string[], reason: string])[] = [
  ['remote', [''], 'the context is taken from the request only: fetch it and send it as a tar'],
  [
    'version',
    ['', '1'],
    'BuildKit is served to buildx only: install buildx, or build with DOCKER_BUILDKIT=0',
  ],
  ['outputs', ['', '[]', 'null'], 'the result is an image; other outputs need BuildKit'],
  ['securityopt', ['', '[]', 'null'], 'security options of build steps cannot be set'],
  ['squash', ['', '0', 'false'], 'layers are not squashed'],
  ['isolation', ['', 'default'], 'there is one isolation on Linux, "default"'],
];

/** The query of POST /build. Throws SWM_INVALID_ARGUMENT and SWM_NOT_IMPLEMENTED. */
export function buildOptionsFromApi(query: Query): Omit<BuildOptions, 'auth'> {
  for (const [key, empty, reason] of REFUSED) {
    const value = query.string(key);
    if (!empty.includes(value.toLowerCase())) throw notImplemented(`${key}=${value}: ${reason}`);
  }
  return {
    dockerfile: query.string('dockerfile') || 'Dockerfile',
    tags: query.strings('t').filter(Boolean),
    args: texts(query, 'buildargs'),
    labels: texts(query, 'labels'),
    target: query.string('target'),
    noCache: query.flag('nocache'),
    cacheFrom: listOf(query, 'cachefrom'),
    pull: query.flag('pull'),
    network: query.string('networkmode'),
    platform: query.string('platform'),
    extraHosts: query.strings('extrahosts').filter(Boolean),
    limits: limitsOf(query),
  };
}

function limitsOf(query: Query): BuildLimits {
  const ulimits = query.json('ulimits');
  const json = new JsonReader({ Ulimits: ulimits });
  return {
    CgroupParent: query.string('cgroupparent'),
    CpuPeriod: query.integer('cpuperiod') ?? 0,
    CpuQuota: query.integer('cpuquota') ?? 0,
    CpuShares: query.integer('cpushares') ?? 0,
    CpusetCpus: query.string('cpusetcpus'),
    CpusetMems: query.string('cpusetmems'),
    Memory: query.integer('memory') ?? 0,
    MemorySwap: query.integer('memswap') ?? 0,
    ShmSize: query.integer('shmsize') ?? 0,
    Ulimits: json.has('Ulimits') ? hostFields.Ulimits(json, 'Ulimits') : [],
  };
}

/** A JSON list of strings. */
function listOf(query: Query, key: string): readonly string[] {
  return new JsonReader({ [key]: query.json(key) }).strings(key).filter(Boolean);
}

/** A JSON object with strings. One that is null is an argument that the client has no value for. */
function texts(query: Query, key: string): Record<string, string> {
  const map = new JsonReader({ [key]: query.json(key) }).map(key);
  return Object.fromEntries(
    map.names.filter((name) => map.has(name)).map((name) => [name, map.string(name)]),
  );
}
