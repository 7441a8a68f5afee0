// What a browser may do with the dashboard's responses, and which of its requests are refused.
import type { IncomingMessage } from 'node:http';
import { withoutBrackets } from '../../common/net/ip-port.ts';
import { isLoopback } from '../../common/net/loopback.ts';

export type Scheme = 'http' | 'https';

const COMMON_HEADERS = {
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'DENY',
};

export const PAGE_HEADERS: Readonly<Record<string, string>> = {
  ...COMMON_HEADERS,
  'cache-control': 'no-cache',
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join('; '),
};

/** Logs and archives come from containers, so a browser must never render a response of the API. */
export const DATA_HEADERS: Readonly<Record<string, string>> = {
  ...COMMON_HEADERS,
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'; sandbox",
};

/** Why a request is refused, if another origin's page may have made it. */
export function crossSiteReason(
  { headers, method, url }: Pick<IncomingMessage, 'headers' | 'method' | 'url'>,
  scheme: Scheme,
): string | undefined {
  const { host = '', origin, 'sec-fetch-site': site = 'none' } = headers;
  // DNS rebinding: such a page still sends its own host name. With TLS, the certificate stops it.
  if (scheme === 'http' && !isLoopback(withoutBrackets(host.replace(/:\d+$/, '')))) {
    return 'the dashboard is served only as 127.0.0.1 or localhost';
  }
  const isLink = method === 'GET' && url === '/' && headers['sec-fetch-dest'] === 'document';
  // `same-site` includes the other ports of this host.
  const isOwnSite = site === 'same-origin' || site === 'none' || isLink;
  const isOwnOrigin = origin === undefined || origin === `${scheme}://${host}`;
  return isOwnSite && isOwnOrigin ? undefined : 'cross-site requests are refused';
}
