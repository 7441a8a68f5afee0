import { keepAliveSecondsOf } from '../../../common/edge/routes/entry-settings.ts';
import { ACME_CHALLENGE_PATH } from '../../../common/edge/routes/route.ts';
import { isPort } from '../../../common/net/port.ts';
import { EntryListeners, type EntrySettings } from '../../../proto/gen/swarm/routes.ts';
import { LOG_RULE, logFormats } from './access-log.ts';
import { hasFallback } from './companions.ts';
import { TARGET_RULE } from './rules/disguised-errors.ts';
import { earlierRules, USE_EARLIER_RULE } from './rules/earlier.ts';
import { FALLBACK_ADDRESS_RULES, FALLBACK_ROUTE_RULE, fallbackFrontend } from './rules/fallback.ts';
import { connectionRules, forwardingRules, trustedProxyAcl } from './rules/forwarding.ts';
import { headerSizeRules, MEASURING_RULES } from './rules/header-size.ts';
import { HEALTH_RULE } from './rules/health.ts';
import { matchingRules } from './rules/matching.ts';
import { RELAY_RULES, RELAYED_CONNECTION_RULES } from './rules/relay.ts';
import { splitRules } from './rules/split.ts';
import { FILES, respond, section, when, word } from './syntax.ts';
import type { Backend, ProxyEnvironment } from './types.ts';
import { supports } from './version.ts';

/** `entry` serves clients, and `relayed` the requests that old workers pass on. */
export function frontendSections(
  settings: EntrySettings,
  { backends, hasPaths }: { readonly backends: readonly Backend[]; readonly hasPaths: boolean },
  clientTimeoutMs: number,
  environment: ProxyEnvironment,
): string {
  const { directory, version, httpBind, httpsBind, relayBind } = environment;
  const listeners = settings.listeners ?? EntryListeners.create();
  const routes = backends.map(({ source }) => source);
  const earlier = backends.flatMap((backend) => earlierRules(backend, directory));
  const usesFallback = routes.some(hasFallback);
  const keepAliveMs =
    1_000 * keepAliveSecondsOf(listeners.keepAliveSeconds, listeners.trustedProxies);
  const shared = [
    'log global',
    ...logFormats(version),
    'option dontlognull',
    'option http-ignore-probes',
    // After a reload, closing an idle connection would race with the client's next request.
    'option idle-close-on-response',
    // Some versions apply the client timeout to an idle HTTP/2 connection.
    `timeout client ${Math.max(clientTimeoutMs, keepAliveMs)}`,
    `timeout http-keep-alive ${keepAliveMs}`,
    ...when(supports(version, 'handshakeTimeout'), 'timeout client-hs 30s'),
    ...MEASURING_RULES,
    ...forwardingRules(listeners),
    `http-request set-var(txn.host) req.fhdr(host),field(1,:),lower,rtrim(.) if { req.fhdr(host) -m reg '^[A-Za-z0-9_.-]{1,254}(:[0-9]{0,5})?$' }`,
    'http-request set-var(txn.path) path',
    LOG_RULE,
    ...headerSizeRules(listeners),
    TARGET_RULE,
    `${respond(400)} unless { path -m beg / }`,
    ...challengeRules(settings.acmeThumbprint, directory),
    ...httpsPortRules(listeners),
    ...matchingRules(directory, hasPaths),
    ...when(usesFallback, FALLBACK_ROUTE_RULE),
    ...earlier,
    ...splitRules(routes, directory),
    HEALTH_RULE,
    ...when(earlier.length > 0, USE_EARLIER_RULE),
    'use_backend %[var(txn.backend)]',
    'default_backend not_found',
  ];
  return [
    section('frontend entry', [
      `bind ${word(httpBind)}`,
      ...when(
        !settings.isKeyless,
        `bind ${word(httpsBind)} ssl crt-list ${directory}/${FILES.certificates} alpn h2,http/1.1`,
      ),
      ...connectionRules(listeners),
      ...RELAY_RULES,
      ...shared,
    ]),
    section('frontend relayed', [
      `bind ${relayBind}`,
      ...when(usesFallback, ...FALLBACK_ADDRESS_RULES),
      ...trustedProxyAcl(listeners, 'var(sess.peer)'),
      ...RELAYED_CONNECTION_RULES,
      ...shared,
    ]),
    ...when(usesFallback, fallbackFrontend(environment, clientTimeoutMs)),
  ].join('');
}

/** Stateless HTTP-01: the answer is the token and the account's thumbprint. */
function challengeRules(thumbprint: string, directory: string): string[] {
  const isChallenge = `{ path_beg ${ACME_CHALLENGE_PATH} } { path_reg '^${ACME_CHALLENGE_PATH}[A-Za-z0-9_-]{1,256}$' }`;
  const isManaged = `{ var(txn.host) -m str -f ${directory}/${FILES.challenges} }`;
  return when(
    /^[\w-]{1,128}$/.test(thumbprint),
    `http-request return status 200 content-type text/plain lf-string %[path,field(4,/)].${thumbprint} if ${isChallenge} ${isManaged}`,
  );
}

/** Sets `req.https_port` for redirects. A load balancer that is reached on port 80 also has 443. */
function httpsPortRules({ httpPort, httpsPort }: EntryListeners): string[] {
  const exception =
    httpPort === 80
      ? ''
      : ' unless trusted !has_port || { var(sess.proxied) -m str yes } !has_port';
  return when(
    isPort(httpsPort) && httpsPort !== 443,
    `http-request set-var(req.https_port) str(:${httpsPort})${exception}`,
  );
}
