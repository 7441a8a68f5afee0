import { isUtf8 } from 'node:buffer';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { invalid, type SwarmError } from '../base/errors.ts';
import { type Limit, limitExceeded } from '../limits/limit.ts';

export interface TextFormat {
  /** Matches a line's text before a byte that is not UTF-8, if that byte is in a comment and so harmless. */
  readonly comment?: RegExp;
}

/** Env files, `.dockerignore`, Dockerfiles: a comment is a whole line. */
export const LINE_COMMENTS: TextFormat = { comment: /^\s*#/ };
/** A comment starts at a `#` that follows whitespace, outside quotes. */
export const YAML: TextFormat = { comment: /^(?:[^'"]|"[^"]*"|'[^']*')*?(?:^|\s)#/ };
/** PEM: parsers skip the text around the blocks, and reject anything but base64 inside them. */
export const PEM: TextFormat = { comment: /^/ };

/**
 * Reads a user-specified text file, which may be an endless pipe or device. Throws like `decodeText`,
 * also over the limit, and passes on file system errors. The caller names the file.
 */
export function readTextFile(path: string, limit: Limit, format: TextFormat = {}): string {
  const fd = openSync(path, 'r');
  try {
    const buffer = Buffer.allocUnsafe(limit.max + 1);
    for (let size = 0; size < buffer.length; ) {
      const count = readSync(fd, buffer, size, buffer.length - size, null);
      if (count === 0) return decodeText(buffer.subarray(0, size), format);
      size += count;
    }
    throw limitExceeded(limit, 'file size', Math.max(fstatSync(fd).size, buffer.length));
  } finally {
    closeSync(fd);
  }
}

/**
 * Decodes UTF-8 or UTF-16, with or without a BOM, to text with LF line ends. Any other encoding would
 * be a guess: throws SWM_INVALID_ARGUMENT with the line, and never its content, which may be a secret.
 */
export function decodeText(bytes: Buffer, { comment }: TextFormat = {}): string {
  const order = utf16Order(bytes);
  const text = withLineFeeds(order ? decodeUtf16(bytes, order) : bytes.toString('utf8'));
  const isLossy = order ? /\p{Surrogate}/u.test(text) : !isUtf8(bytes);
  if (!isLossy && !text.includes('\0')) return text;
  for (const [index, line] of text.split('\n').entries()) {
    if (line.includes('\0')) throw notText(index, 'contains a NUL byte');
    const at = isLossy ? line.search(/[\uFFFD\p{Surrogate}]/u) : -1;
    if (at < 0 || comment?.test(line.slice(0, at))) continue;
    throw notText(index, order ? 'is not valid UTF-16' : 'is not UTF-8 (Latin-1 or Windows-1252?)');
  }
  return text;
}

/** Like `decodeText`, for a format whose parser refuses the characters that matter. */
export function decodeLossy(bytes: Buffer): string {
  const order = utf16Order(bytes);
  return order ? decodeUtf16(bytes, order) : bytes.toString('utf8');
}

/** Without a BOM, the NUL half of a leading ASCII character gives UTF-16 away. */
function utf16Order([first, second]: Buffer): 'LE' | 'BE' | undefined {
  if ((first === 0xff && second === 0xfe) || (first && second === 0)) return 'LE';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second)) return 'BE';
  return undefined;
}

function decodeUtf16(bytes: Buffer, order: 'LE' | 'BE'): string {
  const units = Buffer.from(bytes.subarray(0, bytes.length & ~1));
  const text = (order === 'BE' ? units.swap16() : units).toString('utf16le');
  // A stray last byte becomes a lone surrogate, so that it is reported like one.
  return bytes.length % 2 === 0 ? text : `${text}\uD800`;
}

/** Concatenated files have a BOM at the start of inner lines too. */
function withLineFeeds(text: string): string {
  const lineEnd = text.includes('\n') ? /\r{1,2}(?:\n|$)/g : /\r/g;
  return text.replace(lineEnd, '\n').replace(/(^|\n)\uFEFF+/g, '$1');
}

function notText(index: number, cause: string): SwarmError {
  const message = `line ${index + 1} ${cause}; save the file as UTF-8`;
  return invalid(message);
}
