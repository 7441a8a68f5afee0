import { isIP } from 'node:net';
import { SwarmError } from '../errors.ts';

/*
 * What users give and what becomes a line of a container's /etc/hosts or /etc/resolv.conf, a name in
 * DNS, or a path below /proc/sys. Managers check it in specs, and nodes once more when placeholders are
 * filled in. Everything here throws SWM_INVALID_ARGUMENT.
 */

const WORD = /^[^\s\p{Cc}]+$/u;
const HOSTNAME_BYTES_MAX = 64;
const ALIAS_LENGTH_MAX = 253;
/** Stands for the address under which a container reaches its host. */
const HOST_GATEWAY = 'host-gateway';

const SYSCTL = /^\w+([./][\w@+-]+)+$/;
/** Those that each container has for itself. */
const OWN_SYSCTL =
  /^(net[./]|fs[./]mqueue[./]|kernel[./](msgmax|msgmnb|msgmni|sem|shmall|shmmax|shmmni|shm_rmid_forced|domainname)$)/;

export function checkHostname(name: string): void {
  if (name === '') return;
  if (WORD.test(name) && Buffer.byteLength(name) <= HOSTNAME_BYTES_MAX) return;
  throw invalid(
    `invalid hostname format: ${JSON.stringify(name)}: it has ${HOSTNAME_BYTES_MAX} bytes at most, ` +
      'and neither spaces nor control characters',
  );
}

/** Whether others on a network can find a container under it. */
export function isAlias(text: string): boolean {
  return WORD.test(text) && text.length <= ALIAS_LENGTH_MAX;
}

export function checkAlias(alias: string): void {
  if (isAlias(alias)) return;
  throw invalid(
    `invalid network alias ${JSON.stringify(alias)}: it has ${ALIAS_LENGTH_MAX} characters at most, ` +
      'and neither spaces nor control characters',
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

/** A line for /etc/hosts. */
export function checkExtraHost(name: string, address: string): void {
  if (!WORD.test(name)) {
    throw invalid(`bad format for add-host: ${JSON.stringify(name)} is not the name of a host`);
  }
  if (address === HOST_GATEWAY || isIP(address)) return;
  throw invalid(`invalid IP address in add-host: ${JSON.stringify(address)}`);
}

export function checkSysctls(sysctls: Readonly<Record<string, string>>): void {
  for (const key of Object.keys(sysctls)) {
    if (!SYSCTL.test(key)) throw invalid(`${JSON.stringify(key)} is not the name of a sysctl`);
    if (OWN_SYSCTL.test(key)) continue;
    throw invalid(
      `sysctl '${key}' is not in a separate kernel namespace: a container has its own net.*, ` +
        'fs.mqueue.*, and those of kernel.* for IPC',
    );
  }
}

function invalid(message: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', message);
}
