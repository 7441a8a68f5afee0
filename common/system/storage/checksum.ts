import { crc32 } from 'node:zlib';

/** CRC-32 as eight hexadecimal digits. */
export function checksumOf(data: string | Uint8Array): string {
  return crc32(data).toString(16).padStart(8, '0');
}

/** JSON with a checksum as its last member; `value` must not have one of that name. */
export function encodeChecked(value: object): string {
  const checksum = checksumOf(JSON.stringify(value));
  return `${JSON.stringify({ ...value, checksum }, undefined, 2)}\n`;
}

/** The inverse of `encodeChecked`. Throws an Error that describes the damage. */
export function decodeChecked<T extends object>(text: string): T {
  let parsed: { checksum?: unknown } | null;
  try {
    parsed = JSON.parse(text) as { checksum?: unknown } | null;
  } catch {
    throw new Error(text.trim() === '' ? 'it is empty' : 'it is truncated or is not valid JSON');
  }
  if (typeof parsed !== 'object' || parsed === null) throw new Error('it is not a JSON object');
  const { checksum, ...value } = parsed;
  if (checksum === undefined) throw new Error('it has no checksum');
  if (checksum !== checksumOf(JSON.stringify(value))) throw new Error('its checksum is wrong');
  return value as T;
}

const HEADER = /^# checksum ([0-9a-f]{8})\n/;

/**
 * Prefixes the text with a checksum line. The line comes first, so that a truncated file still has
 * it; PEM parsers ignore it.
 */
export function encodeCheckedText(text: string): string {
  return `# checksum ${checksumOf(text)}\n${text}`;
}

/** The inverse of `encodeCheckedText`. Throws an Error that describes the damage. */
export function decodeCheckedText(stored: string): string {
  const [header, checksum] = HEADER.exec(stored) ?? [];
  if (header === undefined) {
    throw new Error(stored === '' ? 'it is empty' : 'it does not begin with its checksum');
  }
  const text = stored.slice(header.length);
  if (checksumOf(text) !== checksum) throw new Error('its checksum is wrong');
  return text;
}

const RECORD_HEADER = 4;

/**
 * Adds a checksum to a value, for a database that has none of its own. The checksum also covers
 * `key`.
 */
export function encodeRecord(key: string, data: Uint8Array): Buffer {
  const record = Buffer.allocUnsafe(RECORD_HEADER + data.length);
  record.set(data, RECORD_HEADER);
  record.writeUInt32BE(crc32(data, crc32(key)));
  return record;
}

/** The inverse of `encodeRecord`; undefined if the record is damaged or belongs to another key. */
export function decodeRecord(key: string, record: Buffer): Buffer | undefined {
  if (record.length < RECORD_HEADER) return undefined;
  const data = record.subarray(RECORD_HEADER);
  return record.readUInt32BE() === crc32(data, crc32(key)) ? data : undefined;
}

/** The checksum stored in `record`, unverified. */
export function checksumOfRecord(record: Buffer): number {
  return record.length < RECORD_HEADER ? 0 : record.readUInt32BE();
}
