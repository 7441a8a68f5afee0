import { EntryListeners } from '../../../proto/gen/swarm/routes.ts';
import type { RoutedTasks, RouteTable } from '../types.ts';
import { timeoutOf } from './backend.ts';
import { certificateFiles, wildcardExclusions } from './certificates.ts';
import { hasFallback, withCompanions } from './companions.ts';
import { frontendSections } from './frontend.ts';
import { compileHost } from './host.ts';
import { AUTH_TABLES } from './rules/basic-auth.ts';
import { fallbackServer, holdGlobals, holdScript } from './rules/fallback.ts';
import { headerSizeGlobals } from './rules/header-size.ts';
import { healthSection } from './rules/health.ts';
import { MAX_BODY_SCRIPT } from './rules/max-body.ts';
import { relaySection } from './rules/relay.ts';
import { BUCKET_LINES, SAMPLING_TABLES } from './rules/sampling.ts';
import { splitEntries } from './rules/split.ts';
import { UNANSWERED_SCRIPT, unansweredGlobals } from './rules/unanswered.ts';
import { serverArguments, serversOf } from './servers.ts';
import {
  CONFIG_FILE,
  digest,
  FILES,
  fileOf,
  indented,
  respond,
  section,
  when,
  withLua,
} from './syntax.ts';
import { usesHttp2 } from './targets.ts';
import type { CompiledHost, ProxyConfig, ProxyEnvironment, Server } from './types.ts';
import { supports } from './version.ts';

const CLIENT_TIMEOUT_MS = 300_000;
export const RETRIES = 4;

const DEFAULTS = section('defaults', [
  'mode http',
  'balance roundrobin',
  'http-reuse always',
  // Otherwise the kernel holds each small message of a stream for 200 ms.
  'option http-no-delay',
  // Otherwise a request to a silent task outlives its HTTP/1.1 client until the route's timeout.
  'option abortonclose',
  `retries ${RETRIES}`,
  'retry-on conn-failure empty-response',
  'option redispatch 1',
  'timeout connect 1s',
  'timeout check 1s',
  'timeout server 1m',
  'timeout http-request 30s',
  // The timeouts of routes are long, so TCP keepalive finds the peers that have vanished.
  'option tcpka',
  'clitcpka-idle 60s',
  'clitcpka-intvl 15s',
  'clitcpka-cnt 4',
  'srvtcpka-idle 10s',
  'srvtcpka-intvl 5s',
  'srvtcpka-cnt 3',
]);

/** Throws only if the environment is invalid. */
export function renderConfig(
  table: RouteTable,
  tasks: Pick<RoutedTasks, 'of'>,
  environment: ProxyEnvironment,
): ProxyConfig {
  if (!/^[\w./@+=~-]+$/.test(environment.directory)) {
    throw new Error(
      `HAProxy cannot use ${environment.directory}: choose a directory without spaces or punctuation`,
    );
  }
  const hosts = [...table.hosts.values()]
    .map((host) => compileHost(host, environment.version))
    .sort((a, b) => (a.host < b.host ? -1 : 1));
  const backends = hosts.flatMap((host) => host.backends);
  const shared = sharedSections(table, hosts, environment);
  const lookups = (['hosts', 'paths', 'challenges'] as const).map(
    (kind) => [FILES[kind], fileOf(hosts.flatMap((host) => host.lines[kind]))] as const,
  );
  const servers = new Map<string, readonly Server[]>();
  const sections = backends.flatMap(withCompanions).map((backend) => {
    const ready = serversOf(backend, tasks.of(backend.source.serviceId));
    servers.set(backend.name, ready);
    const lines = ready.map(
      (server) => `server ${server.name} ${serverArguments(server, backend.role !== 'fallback')}`,
    );
    if (backend.role !== 'fallback' && !backend.error && hasFallback(backend.source))
      lines.push(fallbackServer(backend.source, environment));
    return backend.section + indented(lines);
  });
  const splits = backends
    .flatMap((backend) => splitEntries(backend, tasks.of(backend.source.serviceId)))
    .map((entry) => entry.join(' '));
  const files = new Map([
    ...certificateFiles(hosts, environment),
    ...lookups,
    [FILES.maxBody, MAX_BODY_SCRIPT],
    [FILES.unanswered, UNANSWERED_SCRIPT],
    [FILES.hold, holdScript(environment.directory)],
    [FILES.held, ''],
    [FILES.unwakeable, ''],
    [FILES.splits, fileOf(splits)],
    [FILES.turns, ''],
    [FILES.buckets, fileOf(BUCKET_LINES)],
    [CONFIG_FILE, shared + sections.join('')],
  ]);
  const structure = backends.flatMap(withCompanions).map((backend) => backend.section);
  return {
    files,
    hosts,
    servers,
    reloadKey: digest(
      [shared, ...lookups.flat(), ...structure, ...wildcardExclusions(hosts).values()].join('\n'),
    ),
  };
}

function sharedSections(
  table: RouteTable,
  hosts: readonly CompiledHost[],
  environment: ProxyEnvironment,
): string {
  const { settings } = table;
  const hasPaths = hosts.some(({ lines }) => lines.paths.length > 0);
  const backends = hosts.flatMap((host) => host.backends);
  const served = backends.filter(({ error }) => !error);
  const sources = served.map(({ source }) => source);
  const routes = sources.flatMap(({ route }) => route ?? []);
  const usesTables = sources.some((source) => source.isSampled || hasFallback(source));
  const usesLua =
    supports(environment.version, 'luaFilters') && routes.some((route) => route.maxBodyBytes > 0);
  // A gRPC stream keeps its request open, and the client timeout cannot be set per backend.
  const clientTimeoutMs = Math.max(
    CLIENT_TIMEOUT_MS,
    ...sources.filter(usesHttp2).flatMap(({ route }) => (route ? timeoutOf(route) : [])),
  );
  return [
    section('global', [
      ...environment.globals,
      `maxconn ${environment.maxConnections}`,
      // For normalize-uri.
      'expose-experimental-directives',
      'ssl-default-bind-options ssl-min-ver TLSv1.2',
      'ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20',
      'ssl-load-extra-files none',
      // The built-in HTTP client is unused, but would load the system's CAs at each reload.
      ...when(supports(environment.version, 'httpClient'), 'httpclient.ssl.verify none'),
      'tune.ssl.default-dh-param 2048',
      ...headerSizeGlobals(settings.listeners ?? EntryListeners.create()),
      // An HTTP/2 upload sends one window per round trip.
      'tune.h2.initial-window-size 262144',
      'tune.ssl.cachesize 2000',
      // The cache of pattern matches costs more memory and CPU than the patterns here do.
      'tune.pattern.cache-size 0',
      // Must precede the scripts. 3.1.0 lacks it, so the major and minor version do not decide.
      ...withLua('.if version_atleast(3.1.1)', 'tune.lua.bool-sample-conversion normal', '.endif'),
      ...when(usesLua, `lua-load-per-thread ${environment.directory}/${FILES.maxBody}`),
      ...unansweredGlobals(environment.directory),
      ...when(
        sources.some(({ holdsRequests }) => holdsRequests),
        ...holdGlobals(environment.directory),
      ),
      ...when(usesTables, `setenv BUCKETS ${environment.directory}/${FILES.buckets}`),
    ]),
    DEFAULTS,
    frontendSections(settings, { backends: served, hasPaths }, clientTimeoutMs, environment),
    relaySection(environment),
    section('backend not_found', [respond(404)]),
    healthSection(table),
    ...AUTH_TABLES,
    ...when(usesTables, ...SAMPLING_TABLES),
    ...new Set(backends.map((backend) => backend.userlist)),
  ].join('');
}
