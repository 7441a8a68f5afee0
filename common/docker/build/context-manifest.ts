/**
 * The manifest of a build context: its entries in the order of a walk, split into pages. Pages and file
 * contents are blobs, named by their SHA-256, so the list of pages is the top of a Merkle tree.
 */
import { createHash } from 'node:crypto';
import { invalid } from '../../base/errors.ts';
import { CAPABILITY_XATTR, type Entry, parentOf, quoted } from '../../formats/tar/entry.ts';
import { CONTEXT_LIMITS } from '../../limits/image.ts';
import { checkLimit } from '../../limits/limit.ts';

/** Has no owner and no time, so that two checkouts of a commit have one manifest. */
export interface ContextEntry extends Omit<Entry, 'uid' | 'gid' | 'mtime'> {
  /** Of the content of a file or hard link; otherwise ''. */
  readonly digest: string;
}

/** By path, with each directory before its entries. */
export type ContextManifest = Map<string, ContextEntry>;

const AVERAGE_PAGE_ENTRIES = 128;
const TYPES = ['file', 'directory', 'symlink', 'link', 'fifo', 'block-device', 'character-device'];
const UNSAFE_PATH = /(?:^|\/)\.{0,2}(?:\/|$)|\0/;
/** Encoding as latin1 would truncate such a character, possibly to a slash. */
const NOT_A_BYTE = /[\u0100-\uffff]/;

export const digestOf = (data: Buffer | string): string =>
  createHash('sha256').update(data).digest('hex');

export const isDigest = (text: string): boolean => /^[0-9a-f]{64}$/.test(text);

export function encodeEntry(entry: ContextEntry): string {
  const { path, type, mode, size, digest, target, major, minor, xattrs } = entry;
  const capability = xattrs.find(([name]) => name === CAPABILITY_XATTR)?.[1] ?? '';
  return JSON.stringify([path, type, mode, size, digest, target, major, minor, capability]);
}

/** A page ends at a path with a certain hash, so adding or removing a file leaves the other pages alone. */
export function encodePages(entries: readonly ContextEntry[]): Buffer[] {
  const pages: Buffer[] = [];
  let text = '';
  for (const entry of entries) {
    text += `${encodeEntry(entry)}\n`;
    // A character takes up to two bytes, and the next entry must fit too.
    const isFull = text.length > CONTEXT_LIMITS.page.max / 4;
    if (!isFull && !endsPage(entry.path) && entry !== entries.at(-1)) continue;
    pages.push(Buffer.from(text));
    text = '';
  }
  return pages;
}

/** FNV-1a, whose upper bits are the better mixed. */
function endsPage(path: string): boolean {
  let hash = 0x811c9dc5;
  for (let at = path.length; at-- > 0; ) hash = Math.imul(hash ^ path.charCodeAt(at), 0x01000193);
  return (hash >>> 16) % AVERAGE_PAGE_ENTRIES === 0;
}

/** Throws SWM_INVALID_ARGUMENT. */
export function decodePage(page: Buffer): ContextEntry[] {
  return page.toString().trimEnd().split('\n').map(decodeEntry);
}

function decodeEntry(line: string): ContextEntry {
  const [path, type, mode, size, digest, target, major, minor, capability] = fieldsOf(line);
  const isWellFormed =
    [path, digest, target, capability].every(
      (one) => typeof one === 'string' && !NOT_A_BYTE.test(one),
    ) &&
    [mode, size, major, minor].every((one) => Number.isSafeInteger(one) && one >= 0) &&
    TYPES.includes(type) &&
    mode <= 0o7777 &&
    !target.includes('\0') &&
    (type === 'file' ? isDigest(digest) : size === 0);
  if (!isWellFormed) throw invalid('the manifest of the build context has a malformed entry');
  if (UNSAFE_PATH.test(path)) throw invalid(`${quoted(path)} is not a path in the build context`);
  const xattrs = capability ? [[CAPABILITY_XATTR, capability] as const] : [];
  return { path, type, mode, size, digest, target, major, minor, xattrs };
}

type Fields = [string, Entry['type'], number, number, string, string, number, number, string];

/** The caller checks the types. */
function fieldsOf(line: string): Fields {
  try {
    return [...JSON.parse(line)] as Fields;
  } catch {
    throw invalid('the manifest of the build context has a line that is no JSON array');
  }
}

/** Keeps `manifest` a tree, so that no path leads through a symlink. Throws SWM_INVALID_ARGUMENT. */
export function addEntry(manifest: ContextManifest, entry: ContextEntry): void {
  const { digest, path, target, type } = entry;
  const refusal = (problem: string) => invalid(`${quoted(path)} in the build context ${problem}`);
  const parent = parentOf(path);
  if (manifest.has(path)) throw refusal('is listed twice');
  if (parent && manifest.get(parent)?.type !== 'directory') throw refusal('is not in a directory');
  const linked = manifest.get(target);
  if (type === 'link' && (linked?.digest !== digest || linked.type === 'directory'))
    throw refusal('is a hard link to no earlier file');
  manifest.set(path, entry);
  checkLimit(CONTEXT_LIMITS.entries, 'build context', manifest.size);
}
