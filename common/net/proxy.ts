import ipaddr from 'ipaddr.js';
import { failedPrecondition } from '../base/errors.ts';
import { withoutBrackets } from './ip-port.ts';
import { isLoopback } from './loopback.ts';

/** `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`; '' if not set. */
export interface ProxySettings {
  readonly httpProxy: string;
  readonly httpsProxy: string;
  readonly noProxy: string;
}

const SCHEMES = ['http:', 'https:', 'socks5:'];

/** Each option overrides its variable, and an upper-case variable overrides the lower-case one. */
export function proxySettings(
  options: Partial<ProxySettings>,
  env: Readonly<Record<string, string | undefined>>,
): ProxySettings {
  const variable = (name: string) => (env[name] || env[name.toLowerCase()] || '').trim();
  return {
    httpProxy: options.httpProxy ?? variable('HTTP_PROXY'),
    httpsProxy: options.httpsProxy ?? variable('HTTPS_PROXY'),
    noProxy: options.noProxy ?? variable('NO_PROXY'),
  };
}

/** The proxy for `url` by Go's rules; undefined for a direct connection. */
export function proxyFor(url: URL, settings: ProxySettings): URL | undefined {
  const isTls = url.protocol === 'https:';
  const proxy = isTls ? settings.httpsProxy : settings.httpProxy;
  const host = withoutBrackets(url.hostname);
  if (proxy === '' || isLoopback(host)) return undefined;
  const port = url.port || (isTls ? '443' : '80');
  const rules = settings.noProxy.toLowerCase().split(/[\s,]+/);
  return rules.some((rule) => matches(rule, host, port)) ? undefined : parseProxy(proxy);
}

/** Reads `[scheme://][user:password@]host[:port]`. Throws SWM_FAILED_PRECONDITION. */
export function parseProxy(text: string): URL {
  const whole = text.includes('://') ? text.replace(/^socks5h:/, 'socks5:') : `http://${text}`;
  const url = URL.canParse(whole) ? new URL(whole) : undefined;
  const isPlain = url && !`${url.pathname}${url.search}${url.hash}`.includes('@');
  if (isPlain && url.hostname && SCHEMES.includes(url.protocol)) return url;
  throw failedPrecondition(
    `invalid proxy ${maskProxy(text)}: expected an http, https or socks5 URL, with special characters in the password percent-encoded`,
  );
}

/** Hides the credentials, also in a malformed URL. */
export function maskProxy(text: string): string {
  return text.replace(/^(\w+:\/\/)?.*@/s, '$1xxxxx:xxxxx@');
}

/** `example.com` also covers its subdomains; `.example.com` and `*.example.com` cover only those. */
function matches(rule: string, host: string, port: string): boolean {
  if (rule === '*') return true;
  const address = isIp(host) ? ipaddr.process(host) : undefined;
  if (ipaddr.isValidCIDR(rule)) {
    const [network, bits] = ipaddr.parseCIDR(rule);
    return address?.kind() === network.kind() && address.match(network, bits);
  }
  const [, name = rule, rulePort] = isIp(rule) ? [] : (/^\[?(.*?)\]?(?::(\d+))?$/.exec(rule) ?? []);
  if (name === '' || (rulePort && rulePort !== port)) return false;
  if (isIp(name)) return address?.toString() === ipaddr.process(name).toString();
  const domain = name.replace(/^\*(?=\.)/, '');
  return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
}

const isIp = (text: string) =>
  ipaddr.IPv4.isValidFourPartDecimal(text) || ipaddr.IPv6.isValid(text);
