import type { Header } from 'tar-stream';
import { SwarmError } from '../../../common/errors.ts';
import { extentsOf, type SparseMap } from './sparse-file.ts';

const ATTRIBUTE = 'SCHILY.xattr.';
/** Other namespaces belong to other systems, such as the macOS quarantine attribute. */
const LINUX_ATTRIBUTE = /^SCHILY\.xattr\.(security|system|trusted|user)\./;

/** A tar entry, including the data of its PAX records. */
export interface ArchiveEntry {
  readonly header: Header;
  /** Extended attributes. */
  readonly attributes: readonly { readonly name: string; readonly value: Buffer }[];
  /** Undefined unless the file is sparse. */
  readonly sparse: SparseMap | undefined;
}

/** Throws SWM_INVALID_ARGUMENT for entries that cannot be extracted faithfully. */
export function archiveEntry(header: Header): ArchiveEntry {
  const pax = (header.pax ?? {}) as Readonly<Record<string, string>>;
  if (!header.type) {
    const message = `archive entry "${header.name}" has an unsupported format`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message, {
      hint: 'For sparse files, create the archive with: tar --format=posix --sparse',
    });
  }
  const name = pax['GNU.sparse.name'] ?? header.name;
  const number = (key: string, otherwise: number | undefined) =>
    pax[key] === undefined ? otherwise : Number(pax[key]);
  const mtime = pax['mtime'] ? new Date(Number(pax['mtime']) * 1_000) : header.mtime;
  return {
    header: {
      ...header,
      name,
      uid: number('uid', header.uid) ?? 0,
      gid: number('gid', header.gid) ?? 0,
      ...(mtime ? { mtime } : {}),
    },
    attributes: Object.entries(pax).flatMap(([key, value]) => {
      return LINUX_ATTRIBUTE.test(key) ? [attribute(name, key, value)] : [];
    }),
    sparse: sparseMap(name, pax),
  };
}

/** The tar reader decodes all records as UTF-8, so binary values are already lost. */
function attribute(name: string, key: string, value: string) {
  const attributeName = key.slice(ATTRIBUTE.length);
  if (!value.includes('\uFFFD')) return { name: attributeName, value: Buffer.from(value) };
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `extended attribute ${attributeName} of "${name}" has a binary value that cannot be extracted`,
    { hint: 'Create the archive without extended attributes, and set them in the container.' },
  );
}

/**
 * GNU tar has three sparse formats for `--format=posix`; the first cannot be recovered from its
 * records.
 */
function sparseMap(name: string, pax: Readonly<Record<string, string>>): SparseMap | undefined {
  const version = `${pax['GNU.sparse.major'] ?? ''}.${pax['GNU.sparse.minor'] ?? ''}`;
  if (version === '1.0') return { name, size: Number(pax['GNU.sparse.realsize']) };
  const size = Number(pax['GNU.sparse.size']);
  const map = pax['GNU.sparse.map'];
  if (map !== undefined) return { name, size, extents: extentsOf(map.split(',').map(Number)) };
  if (!Object.keys(pax).some((key) => key.startsWith('GNU.sparse.'))) return undefined;
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `archive entry "${name}" has an unsupported sparse format`,
    {
      hint: 'Create the archive with: tar --format=posix --sparse --sparse-version=1.0',
    },
  );
}
