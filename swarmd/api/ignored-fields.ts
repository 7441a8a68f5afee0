import type { FastifyReply, FastifyRequest } from 'fastify';
import { JsonReader } from '../../common/formats/json/reader.ts';
import { Query } from './http/query.ts';

/** Request fields that Docker accepts and that have no effect here. */
export interface IgnoredFields {
  readonly routes: readonly string[];
  /** Paths in the body, where `*` is any key of a map, or `?name` for a boolean or text parameter. */
  readonly fields: readonly string[];
  readonly reason: string;
  /** Values that ask for what happens anyway. By default, the zero values. */
  readonly harmless?: readonly unknown[];
}

const CREATE = ['POST /containers/create'];
const SERVICE = ['POST /services/create', 'POST /services/{id}/update'];
const STORED = ['secrets', 'configs'].flatMap((kind) => [
  `POST /${kind}/create`,
  `POST /${kind}/{id}/update`,
]);

const ENDPOINT_STATE = [
  ...['NetworkID', 'EndpointID', 'Gateway', 'IPAddress', 'IPPrefixLen', 'IPv6Gateway'],
  ...['GlobalIPv6Address', 'GlobalIPv6PrefixLen', 'DNSNames'],
];
const ASSIGNED = 'the daemon assigns these values; request addresses with IPAMConfig';

const CONSISTENCY = {
  reason: 'mounts are always consistent on Linux',
  harmless: ['', 'default', 'consistent'],
};

function within(prefix: string, names: readonly string[]): string[] {
  return names.map((name) => `${prefix}${name}`);
}

/** The swarm's spec is the body of an update, and a field of `init`. */
function ofSwarm(field: string, rest: Omit<IgnoredFields, 'routes' | 'fields'>): IgnoredFields[] {
  return [
    { routes: ['POST /swarm/init'], fields: [`Spec.${field}`], ...rest },
    { routes: ['POST /swarm/update'], fields: [field], ...rest },
  ];
}

/** Listed in docs/reference/api.md. The engine and the manager warn of the options that they drop. */
export const IGNORED_FIELDS: readonly IgnoredFields[] = [
  {
    routes: CREATE,
    fields: within('HostConfig.', [
      'CpuCount',
      'CpuPercent',
      'IOMaximumBandwidth',
      'IOMaximumIOps',
    ]),
    reason: 'these limits are for Windows containers',
  },
  {
    routes: CREATE,
    fields: within('HostConfig.', ['KernelMemory', 'KernelMemoryTCP']),
    reason: 'kernel memory has no limit of its own; set Memory',
  },
  {
    routes: ['POST /containers/{id}/update'],
    fields: ['KernelMemory', 'KernelMemoryTCP'],
    reason: 'kernel memory has no limit of its own; set Memory',
  },
  {
    routes: CREATE,
    fields: ['HostConfig.Cgroup'],
    reason: 'every container has its own cgroup; set CgroupParent to group containers',
  },
  {
    routes: CREATE,
    fields: ['HostConfig.DeviceRequests.Options'],
    reason: 'CDI devices take no options',
  },
  { routes: CREATE, fields: ['HostConfig.Mounts.Consistency'], ...CONSISTENCY },
  { routes: SERVICE, fields: ['TaskTemplate.ContainerSpec.Mounts.Consistency'], ...CONSISTENCY },
  {
    routes: CREATE,
    fields: within('NetworkingConfig.EndpointsConfig.*.', ENDPOINT_STATE),
    reason: ASSIGNED,
  },
  {
    routes: ['POST /networks/{id}/connect'],
    fields: within('EndpointConfig.', ENDPOINT_STATE),
    reason: ASSIGNED,
  },
  {
    routes: ['POST /networks/{id}/disconnect'],
    fields: ['Force'],
    reason: 'a removed container leaves no endpoint to force out',
  },
  {
    routes: ['POST /networks/create'],
    fields: ['IPAM.Options'],
    reason: 'the default IPAM driver takes no options',
  },
  {
    routes: ['POST /containers/{id}/start'],
    fields: ['?detachKeys'],
    reason: 'pass the keys to attach',
  },
  {
    routes: ['POST /commit'],
    fields: [
      ...['AttachStderr', 'AttachStdin', 'AttachStdout', 'Domainname', 'Hostname', 'Image'],
      ...['MacAddress', 'NetworkDisabled', 'OpenStdin', 'StdinOnce', 'StopTimeout', 'Tty'],
    ],
    reason: 'an image does not store these settings',
  },
  {
    routes: ['GET /images/json'],
    fields: ['?all', '?digests'],
    reason: 'the list always has all images, with their digests',
    harmless: [true],
  },
  {
    routes: ['GET /images/json'],
    fields: ['?identity'],
    reason: 'image signatures and origins are not recorded',
  },
  {
    routes: ['POST /images/load'],
    fields: ['?quiet'],
    reason: 'a load reports no progress',
    harmless: [true],
  },
  {
    routes: ['POST /build'],
    fields: ['?rm', '?forcerm'],
    reason: 'the containers of build steps are always removed',
    harmless: [true],
  },
  {
    routes: ['POST /build/prune'],
    fields: ['?all'],
    reason: 'a build cache is pruned as a whole',
    harmless: [true],
  },
  {
    routes: ['DELETE /images/{name}'],
    fields: ['?noprune'],
    reason: 'parent images are never removed along with an image',
    harmless: [true],
  },
  { routes: ['POST /auth'], fields: ['email'], reason: 'registries do not ask for it' },
  {
    routes: STORED,
    fields: ['Templating.Options'],
    reason: 'the golang template driver takes no options',
  },
  ...ofSwarm('Raft.KeepOldSnapshots', { reason: 'only the newest snapshot is kept' }),
  ...ofSwarm('Raft.ElectionTick', {
    reason: 'Raft timeouts are not configurable',
    harmless: [0, 10],
  }),
  ...ofSwarm('Raft.HeartbeatTick', {
    reason: 'Raft timeouts are not configurable',
    harmless: [0, 1],
  }),
  ...ofSwarm('CAConfig.ExternalCAs.Options', { reason: 'the cfssl protocol takes no options' }),
];

const BY_ROUTE = new Map(
  [...new Set(IGNORED_FIELDS.flatMap(({ routes }) => routes))].map((route) => [
    route,
    IGNORED_FIELDS.filter(({ routes }) => routes.includes(route)),
  ]),
);

/** One warning for each group of ignored fields that the body sets. */
export function ignoredFieldWarnings(route: string, body: JsonReader | undefined): string[] {
  return warningsOf(route, (field) => (body ? valuesAt(body, field.split('.')) : []));
}

/** For responses without a field for warnings: one `Warning` header (RFC 7234) for each. */
export function warnOfIgnoredFields(reply: FastifyReply, route: string, body?: JsonReader): void {
  const warnings = ignoredFieldWarnings(route, body);
  if (reply.request.url.includes('?')) warnings.unshift(...queryWarnings(route, reply.request));
  const headers = warnings.map((warning) => `299 - "${warning}"`);
  if (headers.length > 0) reply.header('warning', headers);
}

function queryWarnings(route: string, request: FastifyRequest): string[] {
  const query = new Query(request);
  const parameter = (name: string) => (query.has(name) ? [query.flag(name)] : []);
  return warningsOf(route, (field) => (field.startsWith('?') ? parameter(field.slice(1)) : []));
}

function warningsOf(route: string, valuesOf: (field: string) => unknown[]): string[] {
  const groups = BY_ROUTE.get(route) ?? [];
  return groups.flatMap(({ fields, reason, harmless }) => {
    const asks = (value: unknown) => (harmless ? !harmless.includes(value) : !isZero(value));
    const set = fields.filter((field) => valuesOf(field).some(asks));
    if (set.length === 0) return [];
    const names = set.map((field) => field.replace(/^\?|^.*\*\./, '')).join(', ');
    return `${names} ${set.length === 1 ? 'is' : 'are'} ignored: ${reason}`;
  });
}

/** Descends into every item of a list. Types are not checked: an ignored field cannot be wrong. */
function valuesAt(json: JsonReader, [key = '', ...rest]: readonly string[]): unknown[] {
  const names = json.names.filter(
    (name) => key === '*' || name.toLowerCase() === key.toLowerCase(),
  );
  const values = names.map((name) => json.value(name)).filter((value) => value !== undefined);
  if (rest.length === 0) return values;
  return values
    .flat()
    .filter((value) => typeof value === 'object' && value !== null)
    .flatMap((value) => valuesAt(new JsonReader(value as Record<string, unknown>), rest));
}

function isZero(value: unknown): boolean {
  return typeof value === 'object' ? Object.keys(value ?? {}).length === 0 : !value;
}
