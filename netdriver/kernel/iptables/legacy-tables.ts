import { createHash } from 'node:crypto';
import { closeSync, readFileSync } from 'node:fs';
import type { Family } from '../nftables/rule-text.ts';
import { syscall } from '../syscalls.ts';

const SOCK_RAW = 3;
const SOCK_CLOEXEC = 0o2000000;
const IPPROTO_RAW = 255;
const IPT_SO_GET_INFO = 64;
const IPT_SO_GET_ENTRIES = 65;
const TABLE = 'filter';
/** struct ipt_getinfo, with the size of the entries at its end. */
const INFO_BYTES = 84;
/** struct ipt_get_entries: name and size, then the entries. */
const ENTRIES_OFFSET = 40;
const COUNTERS_BYTES = 16;

/** Socket domain and option level, and offsets in struct ipt_entry and ip6t_entry. */
const LAYOUTS = {
  ip: { domain: 2, level: 0, nextOffset: 90, counters: 96 },
  ip6: { domain: 10, level: 41, nextOffset: 142, counters: 152 },
} as const;

/** The files that name the legacy tables of the namespace in which they are opened. */
export const TABLE_LISTS = {
  ip: '/proc/net/ip_tables_names',
  ip6: '/proc/net/ip6_tables_names',
} as const;

/** Whether the current namespace has a filter table of iptables-legacy or ip6tables-legacy. */
export function hasLegacyFilter(family: Family): boolean {
  return legacyTables(family).includes(TABLE);
}

/** The iptables-legacy or ip6tables-legacy tables of the current namespace. */
export function legacyTables(family: Family): string[] {
  try {
    return readFileSync(TABLE_LISTS[family], 'utf8').split('\n').filter(Boolean);
  } catch {
    return []; // The kernel has no such tables.
  }
}

/** A digest of the legacy filter tables, '' without any. The kernel sends no notifications for them. */
export function legacyFilterDigest(): string {
  return digestOf('ip') + digestOf('ip6');
}

/** Querying an absent table would create it. */
function digestOf(family: Family): string {
  if (!hasLegacyFilter(family)) return '';
  const { domain, level } = LAYOUTS[family];
  const fd = syscall('socket', domain, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
  try {
    const info = Buffer.alloc(INFO_BYTES);
    info.write(TABLE);
    syscall('getsockopt', fd, level, IPT_SO_GET_INFO, info, [info.length]);
    const size = info.readUInt32LE(INFO_BYTES - 4);
    const answer = Buffer.alloc(ENTRIES_OFFSET + size);
    answer.write(TABLE);
    answer.writeUInt32LE(size, 32);
    syscall('getsockopt', fd, level, IPT_SO_GET_ENTRIES, answer, [answer.length]);
    const entries = answer.subarray(ENTRIES_OFFSET);
    clearCounters(entries, family);
    return createHash('sha1').update(entries).digest('hex');
  } finally {
    closeSync(fd);
  }
}

function clearCounters(entries: Buffer, family: Family): void {
  const { counters, nextOffset } = LAYOUTS[family];
  for (let at = 0; at + counters + COUNTERS_BYTES <= entries.length; ) {
    const next = entries.readUInt16LE(at + nextOffset);
    entries.fill(0, at + counters, at + counters + COUNTERS_BYTES);
    if (next === 0) return;
    at += next;
  }
}
