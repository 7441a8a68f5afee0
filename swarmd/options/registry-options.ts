import { isDomain } from '../../common/docker/images/reference.ts';
import { parseProxy, proxySettings } from '../../common/net/proxy.ts';
import { type Mirror, type RegistryHostInit, registryDomain } from '../../worker/index.ts';
import { DaemonOption, LIST_SEPARATOR } from './daemon-option.ts';

export interface RegistryOptions {
  readonly httpProxy?: string;
  readonly httpsProxy?: string;
  readonly noProxy: readonly string[];
  readonly insecureRegistry: readonly string[];
  /** `[registry=]URL` */
  readonly registryMirror: readonly string[];
  /** `registry=name` */
  readonly credentialHelper: readonly string[];
}

export const registryOptions: readonly DaemonOption[] = [
  new DaemonOption(
    '--registry-mirror <url>',
    'mirror to try before Docker Hub, or, as REGISTRY=URL, before another registry',
    {
      isList: true,
      isLive: true,
      separator: LIST_SEPARATOR,
      check: (value) => void parseMirror(value),
      example: '["https://mirror.example", "ghcr.io=https://mirror.example/ghcr"]',
    },
  ),
  new DaemonOption(
    '--credential-helper <registry=name>',
    'run docker-credential-NAME for a pull from this registry whose login is missing or refused',
    {
      isList: true,
      isLive: true,
      separator: LIST_SEPARATOR,
      check: (value) => void parseHelper(value),
      example: '{europe-docker.pkg.dev: gcr}',
    },
  ),
  new DaemonOption('--http-proxy <url>', 'proxy for plain HTTP registries (default: $HTTP_PROXY)', {
    isLive: true,
    check: checkProxy,
    example: 'http://proxy.example:3128',
  }),
  new DaemonOption(
    '--https-proxy <url>',
    'proxy for HTTPS registries and ACME (default: $HTTPS_PROXY)',
    {
      isLive: true,
      check: checkProxy,
      example: 'http://proxy.example:3128',
    },
  ),
  new DaemonOption(
    '--no-proxy <host>',
    'domain, address or CIDR to reach without the proxy (default: $NO_PROXY)',
    {
      isList: true,
      isLive: true,
      separator: LIST_SEPARATOR,
      example: '[registry.example, 10.0.0.0/8]',
    },
  ),
];

/** The engine's registry settings, from checked options and the daemon's environment. */
export function registrySettings(options: RegistryOptions, env: NodeJS.ProcessEnv) {
  return {
    insecureRegistries: options.insecureRegistry,
    mirrors: options.registryMirror.map(parseMirror),
    credentialHelpers: new Map(options.credentialHelper.map(parseHelper)),
    proxy: proxySettings({ ...options, noProxy: options.noProxy.join() || undefined }, env),
  } satisfies RegistryHostInit;
}

function parseMirror(text: string): Mirror {
  const [, name = '', address = ''] = /^(?:([^=/]+)=)?(.*)$/s.exec(text) ?? [];
  const registry = registryDomain(name);
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (!url || !/^https?:$/.test(url.protocol) || url.search || url.hash || !isDomain(registry)) {
    throw new Error('Expected https://host[:port][/path], optionally after REGISTRY=.');
  }
  if (url.username || url.password) {
    throw new Error('A mirror URL cannot contain a login; use credential-helper for its host.');
  }
  return { registry, url };
}

function parseHelper(text: string): [registry: string, name: string] {
  const [, server, name] = /^([^=]+)=(?:docker-credential-)?([\w.-]+)$/.exec(text) ?? [];
  if (server && name && isDomain(registryDomain(server))) return [registryDomain(server), name];
  throw new Error('Expected REGISTRY=NAME, for the program docker-credential-NAME.');
}

function checkProxy(value: string): void {
  if (value !== '') parseProxy(value);
}
