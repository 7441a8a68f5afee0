import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import { respond, section, word } from '../syntax.ts';
import type { ProxyEnvironment, RuntimeCommand } from '../types.ts';

// An old worker relays new requests to the current one, so that a connection that outlives a reload
// does not keep its outdated routes and access rules.

/** Describes the client's connection. Only the relay socket, which no client reaches, trusts it. */
const HEADER = 'swarm-relay';
const IS_RETIRED = '{ nbsrv(relay) eq 2 }';

export const START_RELAYING: readonly RuntimeCommand[] = ['h1', 'h2'].map((server) => ({
  text: `enable server relay/${server}`,
  success: /^$/,
}));

/** Frontend rules with which an old worker skips all later ones. */
export const RELAY_RULES = [
  `http-request set-var(txn.backend) str(relay) if ${IS_RETIRED}`,
  'http-request allow if { var(txn.backend) -m found }',
];

/** Frontend rules that restore the variables of `connectionRules` from a relayed request. */
export const RELAYED_CONNECTION_RULES = [
  `${respond(400)} unless { req.fhdr_cnt(${HEADER}) eq 1 }`,
  `http-request set-var(sess.peer) req.fhdr(${HEADER}),field(1,/)`,
  `http-request set-var(sess.proto) req.fhdr(${HEADER}),field(2,/)`,
  `http-request set-var(sess.proxied) req.fhdr(${HEADER}),field(3,/)`,
  'http-request set-var(sess.trusted) bool(1) if peer_is_proxy',
  `http-request del-header ${HEADER}`,
];

export function relaySection({ relayTarget }: ProxyEnvironment): string {
  // A reused connection could lead to a worker that has retired since.
  const server = `${word(relayTarget)} disabled max-reuse 0`;
  return section('backend relay', [
    // The current worker logs the request, and applies its route's timeouts and retries.
    'http-request set-log-level silent',
    `timeout server ${ROUTE_LIMITS.timeout.max}s`,
    `timeout tunnel ${ROUTE_LIMITS.timeout.max}s`,
    'retry-on none',
    'http-reuse never',
    'option http-server-close',
    `http-request set-header ${HEADER} %[var(sess.peer)]/%[var(sess.proto)]/%[var(sess.proxied)]`,
    'use-server h2 if { fc_http_major eq 2 } !{ req.hdr(upgrade) -m found }',
    'use-server h1 if TRUE',
    `server h1 ${server}`,
    `server h2 ${server} proto h2`,
  ]);
}
