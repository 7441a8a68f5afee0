// Whether a Traefik router is as public as a route would be, by the arguments and ports of Traefik's services.

import type { ServiceSpec } from '../../../../common/api/docker/objects.ts';

export type Exposure = 'public' | 'private' | 'unknown';

interface EntryPoint {
  readonly name: string;
  /** `[HOST]:PORT[/PROTOCOL]`. */
  readonly address: string;
  readonly isDefault: boolean;
  /** It has middlewares, authentication or an allow list of its own. */
  readonly isFiltered: boolean;
}

const TRAEFIK_IMAGE = /(^|\/)traefik([:@][^/]*)?$/;
const ANY_ADDRESS = /^(|0\.0\.0\.0|\[?::\]?)$/;
const PUBLIC_PORTS: readonly number[] = [80, 443];

/** `names` are the router's entry points, in lower case. Without any, it is on the default ones. */
export function exposureOf(names: readonly string[], all: readonly ServiceSpec[]): Exposure {
  const proxies = all.filter(({ TaskTemplate }) =>
    TRAEFIK_IMAGE.test(TaskTemplate.ContainerSpec?.Image ?? ''),
  );
  // Any of several proxies may serve the router, so they must agree.
  const [first = 'unknown', ...others] = new Set(
    proxies.flatMap((proxy) => exposureAt(proxy, names) ?? []),
  );
  return others.length > 0 ? 'unknown' : first;
}

/** Undefined if the proxy has none of those entry points. */
function exposureAt(proxy: ServiceSpec, names: readonly string[]): Exposure | undefined {
  const points = entryPointsOf(proxy);
  if (points.length === 0) return 'unknown';
  const hasDefaults = points.some(({ isDefault }) => isDefault);
  const used = points.filter(({ name, isDefault }) =>
    names.length > 0 ? names.includes(name) : isDefault || !hasDefaults,
  );
  if (used.length === 0) return undefined;
  const open = used.filter(({ address }) => isPublished(proxy, address));
  if (open.length === 0) return 'private';
  return open.some(({ isFiltered }) => isFiltered) ? 'unknown' : 'public';
}

function isPublished({ EndpointSpec, TaskTemplate }: ServiceSpec, address: string): boolean {
  const [, host = '', port] = /^(.*):(\d+)(?:\/tcp)?$/.exec(address) ?? [];
  if (!ANY_ADDRESS.test(host)) return false;
  if (TaskTemplate.Networks?.some(({ Target }) => Target === 'host'))
    return PUBLIC_PORTS.includes(Number(port));
  return (EndpointSpec?.Ports ?? []).some(
    ({ TargetPort, PublishedPort = 0, Protocol = 'tcp', HostAddresses = [] }) =>
      Protocol === 'tcp' &&
      TargetPort === Number(port) &&
      PUBLIC_PORTS.includes(PublishedPort) &&
      HostAddresses.every((one) => ANY_ADDRESS.test(one)),
  );
}

function entryPointsOf(proxy: ServiceSpec): EntryPoint[] {
  const settings = settingsOf(proxy);
  const values = new Map(settings);
  if (values.has('configfile') || mountsConfigFile(proxy)) return [];
  return settings.flatMap(([key, value]) => {
    if (key === 'entrypoints') return legacyEntryPoint(value, values.get('defaultentrypoints'));
    const [, name] = /^entrypoints\.([^.]+)\.address$/.exec(key) ?? [];
    if (!name) return [];
    const own = (option: string) => values.get(`entrypoints.${name}.${option}`);
    const isFiltered = Boolean(own('http.middlewares') ?? own('http.tls.options'));
    return { name, address: value, isDefault: own('asdefault') === 'true', isFiltered };
  });
}

/** Traefik 1: `Name:http Address::80`. */
function legacyEntryPoint(text: string, defaults = 'http'): EntryPoint {
  const name = /\bname:(\S+)/.exec(text)?.[1] ?? '';
  return {
    name,
    address: /\baddress:(\S+)/.exec(text)?.[1] ?? '',
    isDefault: defaults.split(',').includes(name),
    isFiltered: /(^|\s)(auth\.|whitelist|ca:)/.test(text),
  };
}

/** Traefik prefers such a file to its arguments. */
function mountsConfigFile({ TaskTemplate: { ContainerSpec } }: ServiceSpec): boolean {
  const { Mounts = [], Configs = [] } = ContainerSpec ?? {};
  return [...Mounts.map(({ Target }) => Target), ...Configs.map(({ File }) => File?.Name)].some(
    (path = '') => /(^\/etc\/traefik\/?|\btraefik\.(toml|ya?ml))$/.test(path),
  );
}

/** The flags, or else the variables, in lower case. Traefik 1 repeats keys. */
function settingsOf({ TaskTemplate: { ContainerSpec } }: ServiceSpec): [string, string][] {
  const { Command = [], Args = [], Env = [] } = ContainerSpec ?? {};
  const [, ...flags] = ['', ...Command, ...Args].join(' ').split(/\s--/);
  const variables = Env.filter((one) => one.startsWith('TRAEFIK_')).map((one) =>
    one.replace(/^TRAEFIK_([^=]*)/, (_, key: string) => key.replaceAll('_', '.')),
  );
  return (flags.length > 0 ? flags : variables).map((text) => {
    const [key = '', value = 'true'] = text
      .toLowerCase()
      .replace(/["']/g, '')
      .trim()
      .split(/[=\s](.*)/);
    return [key, value];
  });
}
