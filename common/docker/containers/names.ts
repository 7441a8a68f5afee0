import { isIP } from 'node:net';
import { invalid } from '../../base/errors.ts';

/*
 * Validates user input that ends up in a container's /etc/hosts or /etc/resolv.conf, in a DNS name,
 * or in a path under /proc/sys. Managers validate specs, and nodes validate again after template
 * expansion. All checks throw SWM_INVALID_ARGUMENT.
 */

const WORD = /^[^\s\p{Cc}]+$/u;
const HOSTNAME_BYTES_MAX = 64;
const ALIAS_LENGTH_MAX = 253;
/** Placeholder for the address at which a container reaches its host. */
const HOST_GATEWAY = 'host-gateway';

const SYSCTL = /^\w+([./][\w@+-]+)+$/;
/** The sysctls that are namespaced per container. */
const NAMESPACED_SYSCTL =
  /^(net[./]|fs[./]mqueue[./]|kernel[./](msgmax|msgmnb|msgmni|sem|shmall|shmmax|shmmni|shm_rmid_forced|domainname)$)/;

export function checkHostname(name: string): void {
  if (name === '') return;
  if (WORD.test(name) && Buffer.byteLength(name) <= HOSTNAME_BYTES_MAX) return;
  throw invalid(
    `invalid hostname format: ${JSON.stringify(name)}: must be at most ${HOSTNAME_BYTES_MAX} bytes, ` +
      'without spaces or control characters',
  );
}

/** Whether `text` is a valid network alias. */
export function isAlias(text: string): boolean {
  return WORD.test(text) && text.length <= ALIAS_LENGTH_MAX;
}

export function checkAlias(alias: string): void {
  if (isAlias(alias)) return;
  throw invalid(
    `invalid network alias ${JSON.stringify(alias)}: must be at most ${ALIAS_LENGTH_MAX} characters, ` +
      'without spaces or control characters',
  );
}

export function checkDns(dns: {
  readonly nameservers: readonly string[];
  readonly search: readonly string[];
  readonly options: readonly string[];
}): void {
  for (const server of dns.nameservers) {
    if (!isIP(server))
      throw invalid(`invalid DNS server: ${JSON.stringify(server)} is not an IP address`);
  }
  for (const domain of dns.search) {
    if (!WORD.test(domain)) throw invalid(`${JSON.stringify(domain)} is not a valid domain`);
  }
  for (const option of dns.options) {
    if (!WORD.test(option)) throw invalid(`${JSON.stringify(option)} is not a valid DNS option`);
  }
}

/** Validates an entry for /etc/hosts. */
export function checkExtraHost(name: string, address: string): void {
  if (!WORD.test(name)) {
    throw invalid(`bad format for add-host: ${JSON.stringify(name)} is not a valid host name`);
  }
  if (address === HOST_GATEWAY || isIP(address)) return;
  throw invalid(`invalid IP address in add-host: ${JSON.stringify(address)}`);
}

export function checkSysctls(sysctls: Readonly<Record<string, string>>): void {
  for (const key of Object.keys(sysctls)) {
    if (!SYSCTL.test(key)) throw invalid(`${JSON.stringify(key)} is not a valid sysctl name`);
    if (NAMESPACED_SYSCTL.test(key)) continue;
    throw invalid(
      `sysctl '${key}' is not in a separate kernel namespace: only net.*, ` +
        'fs.mqueue.* and the IPC sysctls of kernel.* can be set per container',
    );
  }
}
