import { lookup } from 'node:dns/promises';
import ipaddr from 'ipaddr.js';
import { DOCKER_HUB } from '../../../../common/docker/images/reference.ts';
import type { ProxySettings } from '../../../../common/net/proxy.ts';

const DOCKER_HUB_HOST = 'registry-1.docker.io';
/** Where logins at Docker Hub are for, in the words of clients. */
const DOCKER_HUB_LOGINS = ['', DOCKER_HUB, 'index.docker.io', DOCKER_HUB_HOST];
/** Registries of this machine are insecure ones without being listed. */
export const LOOPBACK_NETWORKS: readonly string[] = ['::1/128', '127.0.0.0/8'];

export interface RegistryHostInit {
  /**
   * `host[:port]` as images are named, or a CIDR that the host's address is in. Their certificates are
   * not verified, and those without TLS are spoken to without it.
   */
  readonly insecureRegistries: readonly string[];
  /** Has a folder `host[:port]` for each registry with certificates of its own. */
  readonly certificatesDir?: string;
  /** Tried in order, before their registry. */
  readonly mirrors?: readonly Mirror[];
  /** The NAME of `docker-credential-NAME`, by registry domain. */
  readonly credentialHelpers?: ReadonlyMap<string, string>;
  readonly proxy?: ProxySettings;
  /** For the location of the CA store, and for credential helpers; by default the daemon's. */
  readonly env?: NodeJS.ProcessEnv;
}

export interface Mirror {
  /** The domain of the images that it serves. */
  readonly registry: string;
  readonly url: URL;
}

/** `host[:port]` of the registry behind a reference's domain. */
export function registryHost(domain: string): string {
  return domain === DOCKER_HUB ? DOCKER_HUB_HOST : domain;
}

/** The domain that images have whose registry a login is for: its address is host[:port], or a URL there. */
export function registryDomain(address: string): string {
  const host = address.replace(/^https?:\/\//, '').split('/')[0] ?? '';
  return DOCKER_HUB_LOGINS.includes(host) ? DOCKER_HUB : host;
}

/** Whether the registry at `host[:port]` may be reached by less than verified TLS. */
export async function isInsecure(
  host: string,
  insecure: readonly string[],
  resolve: (name: string) => Promise<readonly string[]> = resolveName,
): Promise<boolean> {
  if (insecure.includes(host)) return true;
  if (host === DOCKER_HUB_HOST) return false;
  const networks = [...LOOPBACK_NETWORKS, ...insecure].filter((text) => ipaddr.isValidCIDR(text));
  const name = host.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
  const addresses = ipaddr.isValid(name) ? [name] : await resolve(name);
  return addresses.some((address) => networks.some((network) => isIn(address, network)));
}

function isIn(text: string, cidr: string): boolean {
  const address = ipaddr.process(text);
  const [network, bits] = ipaddr.parseCIDR(cidr);
  return network.kind() === address.kind() && address.match(network, bits);
}

/** A name without an address is in no network; whoever connects to it says what is wrong. */
async function resolveName(name: string): Promise<readonly string[]> {
  const found = await lookup(name, { all: true }).catch(() => []);
  return found.map(({ address }) => address);
}
