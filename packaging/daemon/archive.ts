// The file of the daemon's modules: a table of 32-bit offsets, then each module's checksum, name and source.

import { openSync, readSync } from 'node:fs';
import { crc32 } from 'node:zlib';

const OFFSET_BYTES = 4;
const CHECKSUM_BYTES = 4;

export interface ArchivedModule {
  /** The file name in stack traces. */
  readonly name: string;
  /** The body of a function that returns the exports. */
  readonly source: string;
}

export function encodeArchive(modules: readonly ArchivedModule[]): Buffer {
  const records = modules.map(({ name, source }) =>
    withChecksum(Buffer.from(`${name}\n${source}`)),
  );
  const table = Buffer.alloc((records.length + 1) * OFFSET_BYTES);
  let offset = table.length;
  for (const [id, record] of records.entries()) {
    table.writeUInt32LE(offset, id * OFFSET_BYTES);
    offset += record.length;
  }
  table.writeUInt32LE(offset, records.length * OFFSET_BYTES);
  return Buffer.concat([table, ...records]);
}

function withChecksum(body: Buffer): Buffer {
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(crc32(body));
  return Buffer.concat([checksum, body]);
}

/** Keeps the file open, so that a running daemon reads its own release after a package upgrade. */
export class ModuleArchive {
  readonly #fd: number;
  readonly #table: Buffer;

  constructor(file: string | URL) {
    this.#fd = openSync(file, 'r');
    this.#table = this.#bytes(0, this.#bytes(0, OFFSET_BYTES).readUInt32LE());
  }

  read(id: number): ArchivedModule {
    const bytes = this.#bytes(this.#offset(id), this.#offset(id + 1));
    const record = bytes.subarray(CHECKSUM_BYTES);
    if (crc32(record) !== bytes.readUInt32LE()) throw changedArchive();
    const newline = record.indexOf('\n');
    return {
      name: record.toString('utf8', 0, newline),
      source: record.toString('utf8', newline + 1),
    };
  }

  #offset(id: number): number {
    return this.#table.readUInt32LE(id * OFFSET_BYTES);
  }

  #bytes(start: number, end: number): Buffer {
    const bytes = Buffer.allocUnsafe(end - start);
    if (readSync(this.#fd, bytes, 0, bytes.length, start) < bytes.length) throw changedArchive();
    return bytes;
  }
}

function changedArchive(): Error {
  return new Error(
    'swarmd.modules was overwritten or is damaged: restart swarmd, and reinstall the package if that fails',
  );
}
