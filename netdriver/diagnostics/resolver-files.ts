import { closeSync, openSync, readSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { SandboxInfo } from '../base/types.ts';
import { parseResolvConf, RESOLVER_ADDRESS } from '../resolver/resolv-conf.ts';
import type { TracedFamily } from './types.ts';

/** Read limit: a container can make these files arbitrarily large. */
const READ_BYTES = 64 * 1024;

export type ResolverFiles = Pick<SandboxInfo, 'hosts' | 'resolvConf'>;

/** The container's current /etc/hosts and /etc/resolv.conf; `made` is what swarmd wrote. */
export function resolverFilesIn(filesDir: string | undefined, made: ResolverFiles): ResolverFiles {
  if (!filesDir) return made;
  return {
    hosts: beginningOf(join(filesDir, 'hosts')) ?? made.hosts,
    resolvConf: beginningOf(join(filesDir, 'resolv.conf')) ?? made.resolvConf,
  };
}

/** The address of a name in /etc/hosts, which takes precedence over DNS. */
export function hostsFileAddress(
  hosts: string,
  { family, name }: { readonly name: string; readonly family: TracedFamily },
): string | undefined {
  const lines = hosts.split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/));
  const found = lines.find(
    ([address = '', ...names]) => isIP(address) === family && names.includes(name),
  );
  return found?.[0];
}

/** The name server configured in place of the embedded resolver; 'none' if there is none at all. */
export function foreignNameserver(resolvConf: string): string | undefined {
  const [first = 'none'] = parseResolvConf(resolvConf).nameservers;
  return first === RESOLVER_ADDRESS ? undefined : first;
}

function beginningOf(path: string): string | undefined {
  let fd: number;
  try {
    fd = openSync(path, 'r');
  } catch {
    return undefined; // The container is about to go.
  }
  try {
    const buffer = Buffer.alloc(READ_BYTES);
    return buffer.toString('utf8', 0, readSync(fd, buffer));
  } finally {
    closeSync(fd);
  }
}
