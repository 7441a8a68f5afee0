import type { EntryListeners } from '../../../../proto/gen/swarm/routes.ts';
import { rangeAcl, when } from '../syntax.ts';

/** How far `X-Forwarded-For` is followed through trusted proxies. */
const MAX_PROXY_HOPS = 4;

/** A dual-stack listener reports IPv4 clients as `::ffff:a.b.c.d`. */
const UNMAPPED = 'regsub(^::ffff:,)';

/** With underscores too: CGI and WSGI do not tell them from hyphens. */
const FORWARDING_HEADERS = `'^(x[-_]forwarded([-_].*)?|forwarded|x[-_]real[-_]ip)$' -m reg`;

export function trustedProxyAcl({ trustedProxies }: EntryListeners, sample: string): string[] {
  return rangeAcl('peer_is_proxy', `${sample},${UNMAPPED}`, trustedProxies);
}

/** Frontend rules that describe the client's connection in session variables. */
export function connectionRules(listeners: EntryListeners): string[] {
  return [
    ...trustedProxyAcl(listeners, 'src'),
    ...when(listeners.proxyProtocol, 'tcp-request connection expect-proxy layer4 if peer_is_proxy'),
    // Session rules run after the PROXY header, so the clients of a TCP load balancer are not trusted.
    `tcp-request session set-var(sess.peer) src,${UNMAPPED}`,
    'tcp-request session set-var(sess.proto) ssl_fc,iif(https,http)',
    'tcp-request session set-var(sess.proxied) fc_rcvd_proxy,iif(yes,no)',
    'tcp-request session set-var(sess.trusted) bool(1) if peer_is_proxy',
  ];
}

/** Frontend rules that set `txn.client`, `txn.proto` and the forwarding headers. */
export function forwardingRules({ trustedProxies }: EntryListeners): string[] {
  const hasProxies = trustedProxies.length > 0;
  const addHeader = (name: string, value: string): string =>
    `http-request add-header ${name} ${value}${hasProxies ? ` unless { req.fhdr(${name}) -m found }` : ''}`;
  return [
    'acl trusted var(sess.trusted) -m found',
    'http-request set-var(txn.client) var(sess.peer)',
    'http-request set-var(txn.proto) var(sess.proto)',
    `http-request del-header ${FORWARDING_HEADERS} unless trusted`,
    ...when(hasProxies, ...trustedProxyRules(trustedProxies)),
    `http-request set-var(req.port) req.fhdr(host),word(2,:) if { req.fhdr(host) -m sub : }`,
    'acl has_port var(req.port) -m len gt 0',
    'http-request set-var(req.public_port) var(req.port) if has_port',
    'http-request set-var(req.public_port) str(443) if !has_port { var(txn.proto) -m str https }',
    'http-request set-var(req.public_port) str(80) unless { var(req.public_port) -m found }',
    addHeader('x-forwarded-for', '%[var(sess.peer)]'),
    addHeader('x-forwarded-proto', '%[var(txn.proto)]'),
    addHeader('x-forwarded-host', '%[req.fhdr(host)]'),
    addHeader('x-forwarded-port', '%[var(req.public_port)]'),
    'http-request set-header x-real-ip %[var(txn.client)]',
  ];
}

/** The client is the last address in `X-Forwarded-For` that is not a trusted proxy. */
function trustedProxyRules(trustedProxies: readonly string[]): string[] {
  const hops = Array.from({ length: MAX_PROXY_HOPS }, (_, index) => {
    const entry = `req.hdr(x-forwarded-for,-${index + 1})`;
    // Some load balancers append a port. An entry that is no address ends the search.
    const address = String.raw`${entry},regsub("^\[|\].*",,g),regsub("^([0-9.]+):[0-9]+$","\1"),ipmask(32,128),${UNMAPPED}`;
    return [
      `http-request set-var(txn.client) str(unknown) if trusted client_is_proxy { ${entry} -m found } !{ '${address}' -m found }`,
      `http-request set-var(txn.client) '${address}' if trusted client_is_proxy`,
    ];
  });
  return [
    ...rangeAcl('client_is_proxy', 'var(txn.client)', trustedProxies),
    ...hops.flat(),
    'http-request set-var(txn.proto) str(https) if { req.hdr(x-forwarded-proto) -m str -i https wss }',
    'http-request set-var(txn.proto) str(http) if { req.hdr(x-forwarded-proto,-1) -m str -i http ws }',
    // Many servers read only one line of the header, so tasks get exactly one.
    `http-request set-header x-forwarded-for '%[req.fhdr(x-forwarded-for,-1)], %[var(sess.peer)]' if { req.fhdr_cnt(x-forwarded-for) eq 1 }`,
    `http-request set-header x-forwarded-for '%[var(txn.client)], %[var(sess.peer)]' if { req.fhdr_cnt(x-forwarded-for) gt 1 }`,
  ];
}
