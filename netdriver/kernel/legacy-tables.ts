import { createHash } from 'node:crypto';
import { closeSync, readFileSync } from 'node:fs';
import { syscall } from './syscalls.ts';

const AF_INET = 2;
const SOCK_RAW = 3;
const SOCK_CLOEXEC = 0o2000000;
const IPPROTO_RAW = 255;
const SOL_IP = 0;
const IPT_SO_GET_INFO = 64;
const IPT_SO_GET_ENTRIES = 65;
const TABLE = 'filter';
/** struct ipt_getinfo, with the size of the entries at its end. */
const INFO_BYTES = 84;
/** struct ipt_get_entries: name and size, then the entries. */
const ENTRIES_OFFSET = 40;
/** struct ipt_entry */
const ENTRY = { NEXT_OFFSET: 90, COUNTERS: 96, COUNTERS_END: 112 } as const;

/** Whether the namespace that the thread is in has a filter table of iptables-legacy. */
export function hasLegacyFilter(): boolean {
  return legacyTables('ip').includes(TABLE);
}

/** Those of iptables-legacy or ip6tables-legacy, in the namespace that the thread is in. */
export function legacyTables(family: 'ip' | 'ip6'): string[] {
  try {
    return readFileSync(`/proc/net/${family}_tables_names`, 'utf8').split('\n').filter(Boolean);
  } catch {
    return []; // The kernel has no such tables.
  }
}

/**
 * A text that changes with the filter table of iptables-legacy, '' without one: no notification
 * tells of its changes. To ask for a table that is not there would make it.
 */
export function legacyFilterDigest(): string {
  if (!hasLegacyFilter()) return '';
  const fd = syscall('socket', AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
  try {
    const info = Buffer.alloc(INFO_BYTES);
    info.write(TABLE);
    syscall('getsockopt', fd, SOL_IP, IPT_SO_GET_INFO, info, [info.length]);
    const size = info.readUInt32LE(INFO_BYTES - 4);
    const answer = Buffer.alloc(ENTRIES_OFFSET + size);
    answer.write(TABLE);
    answer.writeUInt32LE(size, 32);
    syscall('getsockopt', fd, SOL_IP, IPT_SO_GET_ENTRIES, answer, [answer.length]);
    const entries = answer.subarray(ENTRIES_OFFSET);
    clearCounters(entries);
    return createHash('sha1').update(entries).digest('hex');
  } finally {
    closeSync(fd);
  }
}

function clearCounters(entries: Buffer): void {
  for (let at = 0; at + ENTRY.COUNTERS_END <= entries.length; ) {
    const next = entries.readUInt16LE(at + ENTRY.NEXT_OFFSET);
    entries.fill(0, at + ENTRY.COUNTERS, at + ENTRY.COUNTERS_END);
    if (next === 0) return;
    at += next;
  }
}
