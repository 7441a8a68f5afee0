import ipaddr from 'ipaddr.js';
import { append } from '../../../common/base/group-by.ts';

export interface BuildkitdSettings {
  readonly root: string;
  readonly socket: string;
  readonly containerd: { address: string; namespace: string; snapshotter: string };
  /** Has the CNI configuration and plugin; undefined gives steps the host's network. */
  readonly cniDir: string | undefined;
  /** The resolv.conf of a container on the default bridge. */
  readonly resolvConf: string;
  readonly insecureRegistries: readonly string[];
  /** Directories of CA and client certificates, by registry. */
  readonly certificateDirs: ReadonlyMap<string, string>;
  readonly mirrors: readonly { registry: string; url: URL }[];
}

const CNI_CONFIG_FILE = 'network.json';

/** buildkitd.toml for a private buildkitd that shares the engine's images. */
export function buildkitdConfig(settings: BuildkitdSettings): string {
  const { cniDir, containerd, root, socket } = settings;
  const network = cniDir
    ? { networkMode: 'cni', cniConfigPath: `${cniDir}/${CNI_CONFIG_FILE}`, cniBinaryPath: cniDir }
    : { networkMode: 'host' };
  return [
    // The client must ask for it too, with `--network host`.
    table('', { root, 'insecure-entitlements': ['network.host'] }),
    table('grpc', { address: [`unix://${socket}`] }),
    table('otel', { socketPath: `${socket}.otel` }),
    table('worker.oci', { enabled: false }),
    table('worker.containerd', { enabled: true, ...containerd, ...network }),
    ...dnsTable(settings.resolvConf),
    ...registryTables(settings),
  ].join('\n');
}

/**
 * The files of a CNI network that puts each step into the namespace at `netnsPath`, which the
 * netdriver has wired: the plugin mounts it over the empty namespace that BuildKit created.
 */
export function cniFiles(netnsPath: string): Record<string, string> {
  const result = `echo '{"cniVersion":"0.3.1"}'`;
  const quoted = `'${netnsPath.replaceAll("'", "'\\''")}'`;
  const plugin = [
    'case $CNI_COMMAND in',
    `  ADD) mount --bind ${quoted} "$CNI_NETNS" && ${result};;`,
    '  DEL) umount --lazy "$CNI_NETNS" 2>/dev/null || true;;',
    'esac',
  ];
  return {
    [CNI_CONFIG_FILE]: JSON.stringify({ cniVersion: '0.3.1', name: 'swarm', type: 'sandbox' }),
    sandbox: `#!/bin/sh\n${plugin.join('\n')}\n`,
    loopback: `#!/bin/sh\n${result}\n`,
  };
}

/** A resolver on loopback is left to BuildKit's default: `--network host` steps could not reach it. */
function dnsTable(resolvConf: string): string[] {
  const lines = resolvConf.split('\n').map((line) => line.trim().split(/\s+/));
  const values = (keyword: string) =>
    lines.flatMap(([first, ...rest]) => (first === keyword ? rest : []));
  const nameservers = values('nameserver');
  if (nameservers.length === 0 || nameservers.some((one) => one.startsWith('127.'))) return [];
  return [
    table('dns', { nameservers, searchDomains: values('search'), options: values('options') }),
  ];
}

function registryTables(settings: BuildkitdSettings): string[] {
  const registries = new Map<string, object>();
  const add = (host: string, values: object) =>
    registries.set(host, { ...registries.get(host), ...values });
  // BuildKit has no form for a CIDR.
  for (const host of settings.insecureRegistries.filter((one) => !ipaddr.isValidCIDR(one))) {
    add(host, { insecure: true, http: true });
  }
  for (const [host, dir] of settings.certificateDirs) add(host, { tlsconfigdir: [dir] });
  const mirrors = new Map<string, string[]>();
  for (const { registry, url } of settings.mirrors) {
    if (url.protocol === 'http:') add(url.host, { http: true });
    const location = url.host + url.pathname.replace(/\/$/, '');
    append(mirrors, registry, location);
    add(registry, { mirrors: mirrors.get(registry) });
  }
  return [...registries].map(([host, values]) => table(`registry.${JSON.stringify(host)}`, values));
}

/** JSON strings, booleans and lists are valid TOML. */
function table(name: string, values: object): string {
  const lines = Object.entries(values).map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`);
  return `${name && `[${name}]\n`}${lines.join('')}`;
}
