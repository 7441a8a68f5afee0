import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { withoutBrackets } from '../../../common/net/ip-port.ts';
import type { ListenAddress, RequestListener } from '../listener.ts';
import type { ErrorBody } from './errors.ts';

/** `route` without the requests that a web page may have made. On a Unix socket there are none. */
export function rejectBrowserRequests(
  route: RequestListener,
  address: ListenAddress,
): RequestListener {
  if (address.kind !== 'tcp') return route;
  const secure = address.tls !== undefined;
  return (request, response) => {
    const message = rejectionReason(request.headers, secure);
    if (message === undefined) return route(request, response);
    const headers = { 'content-type': 'application/json', connection: 'close' };
    const body: ErrorBody = { message, code: 'SWM_PERMISSION_DENIED' };
    response.writeHead(403, headers).end(JSON.stringify(body));
  };
}

/**
 * Why a request over TCP is refused, if a web page may be behind it: whoever runs a browser on this
 * machine must not lend its pages their access. Clients of the Docker API send none of these headers
 * but `Host`. `secure` connections have shown a certificate, under a name that the client checked.
 */
function rejectionReason(headers: IncomingHttpHeaders, secure: boolean): string | undefined {
  const site = headers['sec-fetch-site'];
  if (site !== undefined && site !== 'none' && site !== 'same-origin') {
    return 'requests from web browsers are rejected';
  }
  if (secure) return undefined;
  const { host, origin } = headers;
  // A page whose name was made to lead to this machine still sends that name.
  if (host !== undefined && !isLocalName(host)) {
    return `${host} is not a local host name: use 127.0.0.1 or localhost`;
  }
  if (origin === undefined || origin === `http://${host}`) return undefined;
  return 'requests from web browsers are rejected';
}

/** Addresses cannot be made to lead elsewhere, so that any is right. */
function isLocalName(host: string): boolean {
  const name = withoutBrackets(host.replace(/:\d*$/, ''));
  return isIP(name) !== 0 || /(^|\.)localhost$/i.test(name);
}
