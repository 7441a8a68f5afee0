import { SwarmError } from '../../base/errors.ts';
import { type EntryType, NS_PER_SECOND } from './entry.ts';

export const TAR_BLOCK = 512;

/** Offset and length of each field of a ustar header. */
export const FIELDS = {
  name: [0, 100],
  mode: [100, 8],
  uid: [108, 8],
  gid: [116, 8],
  size: [124, 12],
  mtime: [136, 12],
  checksum: [148, 8],
  flag: [156, 1],
  linkname: [157, 100],
  magic: [257, 8],
  major: [329, 8],
  minor: [337, 8],
  prefix: [345, 155],
} as const;

export type Field = keyof typeof FIELDS;

export const TYPE_FLAGS: Readonly<Record<EntryType, string>> = {
  file: '0',
  link: '1',
  symlink: '2',
  'character-device': '3',
  'block-device': '4',
  directory: '5',
  fifo: '6',
};

export const XATTR_PREFIX = 'SCHILY.xattr.';

export const paddingOf = (bytes: number): number => (TAR_BLOCK - (bytes % TAR_BLOCK)) % TAR_BLOCK;

export function checksumOf(header: Buffer): number {
  const [at, length] = FIELDS.checksum;
  let sum = 0;
  for (let i = 0; i < TAR_BLOCK; i++) sum += i >= at && i < at + length ? 0x20 : (header[i] ?? 0);
  return sum;
}

/** Nanoseconds as a PAX time. */
export function formatTime(ns: bigint): string {
  if (ns < 0n) return `-${formatTime(-ns)}`;
  return `${ns / NS_PER_SECOND}.${`${ns % NS_PER_SECOND}`.padStart(9, '0')}`;
}

export function parseTime(text: string): bigint | undefined {
  const [, seconds, fraction = ''] = /^(-?\d{1,18})(?:\.(\d*))?$/.exec(text) ?? [];
  return seconds ? BigInt(`${seconds}${fraction.padEnd(9, '0').slice(0, 9)}`) : undefined;
}

export function notTar(why: string, cause?: unknown): SwarmError {
  const message = `the archive is damaged or is not a tar archive: ${why}`;
  return new SwarmError('SWM_INVALID_ARGUMENT', message, { cause });
}
