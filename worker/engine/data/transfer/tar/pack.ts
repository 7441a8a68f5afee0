import { closeSync, constants, openSync } from 'node:fs';
import { labelsHeader } from '../../../../../common/data/volume-archive.ts';
import { type Entry, withPrefix } from '../../../../../common/formats/tar/entry.ts';
import { paddingOf, TAR_BLOCK } from '../../../../../common/formats/tar/format.ts';
import type { Extent } from '../../../../../common/formats/tar/sparse-map.ts';
import { bytesIn } from '../../../../../common/formats/tar/sparse-map.ts';
import { endMarker, headersOf, sparseHeaders } from '../../../../../common/formats/tar/writer.ts';
import { describe, type OpenEntry } from '../../../files/tree/entry.ts';
import { walk } from '../../../files/tree/walk.ts';
import { BLOCK_BYTES, dataExtents, readInto } from '../blocks.ts';

/** Keeps a sparse map below `ARCHIVE_LIMITS.sparseMap`, at 34 bytes an extent. */
const EXTENTS_MAX = 50_000;

/** A POSIX tar of `dir`, with GNU tar's records for sparse files and extended attributes. */
export function* packVolume(
  dir: string,
  labels: Readonly<Record<string, string>>,
): Generator<Buffer> {
  yield labelsHeader(labels);
  for (const found of walk(dir)) {
    const entry = withPrefix('./', describe(found));
    if (entry.type === 'file') yield* packFile(found, entry);
    else yield headersOf(entry);
  }
  yield endMarker();
}

/** A file that shrinks meanwhile is padded with zeros; one that grows is cut at its earlier size. */
function* packFile(found: OpenEntry, entry: Entry): Generator<Buffer> {
  const fd = openSync(found.file.path, constants.O_RDONLY);
  try {
    const extents = coalesced([...dataExtents(fd, entry.size)]);
    const stored = bytesIn(extents);
    yield stored === entry.size ? headersOf(entry) : sparseHeaders(entry, extents);
    for (const { offset, length } of extents) {
      for (let done = 0; done < length; done += BLOCK_BYTES) {
        const data = Buffer.alloc(Math.min(BLOCK_BYTES, length - done));
        readInto(fd, data, offset + done);
        yield data;
      }
    }
    if (paddingOf(stored) > 0) yield Buffer.alloc(paddingOf(stored));
  } finally {
    closeSync(fd);
  }
}

/** Fills the smallest holes of a file that has too many. */
function coalesced(extents: readonly Extent[], gap = TAR_BLOCK): readonly Extent[] {
  if (extents.length <= EXTENTS_MAX) return extents;
  const merged: { offset: number; length: number }[] = [];
  for (const { offset, length } of extents) {
    const last = merged.at(-1);
    if (last && offset - last.offset - last.length <= gap)
      last.length = offset + length - last.offset;
    else merged.push({ offset, length });
  }
  return coalesced(merged, gap * 2);
}
