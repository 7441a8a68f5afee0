import {
  GRPC_SERVER_ERRORS,
  GRPC_UNIMPLEMENTED,
} from '../../../../common/edge/routes/grpc-status.ts';
import { when } from '../syntax.ts';

// Responses that fail a client although their status is below 500. Samples and the access log count them.

export const SELF_REDIRECT = 'loop';
export const IS_DISGUISED_ERROR = '{ var(txn.error) -m found }';
export const IS_NOT_FOUND = `{ status 404 } || { var(txn.grpc) -m int ${GRPC_UNIMPLEMENTED} }`;

/** A frontend rule: it saves the URL before any rule rewrites it. A form may redirect to its own URL. */
export const TARGET_RULE = 'http-request set-var(txn.target) pathq if METH_GET';

/** Backend rules that set `txn.error` to `SELF_REDIRECT` or to a gRPC status. */
export function disguisedErrorRules(mayBeGrpc: boolean): string[] {
  // With a new cookie, the next request is not the same.
  const isRedirect = '{ status 301 302 303 307 308 } !{ res.hdr(set-cookie) -m found }';
  const hasTarget = '{ var(txn.target) -m found }';
  const leadsTo = (url: string) =>
    `http-response set-var(txn.error) str(${SELF_REDIRECT}) if { var(res.location) -m found } { var(res.location),strcmp(${url}) eq 0 }`;
  return [
    // Without a port, which the route does not depend on.
    `http-response set-var(res.location) 'res.fhdr(location),regsub("^(https?://[^/:]+):[0-9]+","\\1")' if ${isRedirect} ${hasTarget}`,
    'http-response set-var(res.url) var(txn.proto),concat(://,txn.host),concat(,txn.target) if { var(res.location) -m found }',
    leadsTo('txn.target'),
    leadsTo('res.url'),
    // Rules cannot read trailers, but a call that fails before its first message has none.
    ...when(
      mayBeGrpc,
      'http-response set-var(txn.grpc) res.hdr_val(grpc-status)',
      `http-response set-var(txn.error) var(txn.grpc) if { var(txn.grpc) -m int ${GRPC_SERVER_ERRORS.join(' ')} }`,
    ),
  ];
}
