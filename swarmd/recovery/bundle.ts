// A cluster backup is one tar stream: a header, the files of `swarm backup`, and an OCI image layout.

import { readAtMost } from '../../common/async/read-at-most.ts';
import { invalid, type SwarmError } from '../../common/base/errors.ts';
import { type TarMember, TarReader } from '../../common/formats/tar/reader.ts';
import { endMarker, packBytes, packEntry } from '../../common/formats/tar/writer.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { RECOVERY_LIMITS } from '../../common/limits/recovery.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';

export const BUNDLE_FILE = 'cluster.tar';
const HEADER = 'cluster.json';
const STATE = 'state/';
const IMAGES = 'images/';

type Bytes = AsyncIterable<Buffer>;

export interface BundleHeader {
  /** The name of the target that it was written to. */
  readonly target: string;
  /** These two tell the clusters of one target apart. */
  readonly hostname: string;
  readonly parentId: string;
  /** Empty without autolock. The target's password protects it. */
  readonly unlockKey: string;
  /** Manifest digests. */
  readonly images: readonly string[];
  readonly warnings: readonly string[];
}

/** Its version is that of the whole bundle. */
const HEADER_FORMAT = new StoredFormat({
  shape: is.object<BundleHeader>({
    target: is.string,
    hostname: is.string,
    parentId: is.string,
    unlockKey: is.string,
    images: is.listOf(is.string),
    warnings: is.listOf(is.string),
  }),
});

/** `state` and `images` are tar streams. */
export async function* writeBundle(header: BundleHeader, state: Bytes, images: Bytes): Bytes {
  const text = JSON.stringify(HEADER_FORMAT.stamp(header));
  checkLimit(RECOVERY_LIMITS.header, HEADER, Buffer.byteLength(text));
  yield packBytes(HEADER, text, { mode: 0o600 });
  yield* nested(STATE, state);
  yield* nested(IMAGES, images);
  yield endMarker();
}

async function* nested(prefix: string, tar: Bytes): Bytes {
  for await (const { entry, content } of new TarReader(tar).members())
    yield* packEntry({ ...entry, path: `${prefix}${entry.path}` }, () => content);
}

/** The parts must be read in order. The caller closes the input. */
export class BundleReader {
  readonly #members: AsyncIterator<TarMember, undefined>;
  #current: TarMember | undefined;

  constructor(input: Bytes) {
    this.#members = new TarReader(input).members();
  }

  async header(): Promise<BundleHeader> {
    await this.#advance();
    if (this.#current?.entry.path !== HEADER) throw damaged(`${HEADER} is missing`);
    const tooLong = () => damaged(`${HEADER} is too large`);
    const text = await readAtMost(this.#current.content, RECOVERY_LIMITS.header.max, tooLong);
    const source = { name: 'this backup', damaged };
    const header = HEADER_FORMAT.load(() => JSON.parse(text.toString()), source);
    await this.#advance();
    return header;
  }

  state(): Bytes {
    return this.#part(STATE);
  }

  images(): Bytes {
    return this.#part(IMAGES);
  }

  async *#part(prefix: string): Bytes {
    while (this.#current?.entry.path.startsWith(prefix)) {
      const { entry, content } = this.#current;
      yield* packEntry({ ...entry, path: entry.path.slice(prefix.length) }, () => content);
      await this.#advance();
    }
    yield endMarker();
  }

  async #advance(): Promise<void> {
    this.#current = (await this.#members.next()).value;
  }
}

function damaged(what: string): SwarmError {
  return invalid(`invalid cluster backup: ${what}`, 'Choose an earlier one with --backup.');
}
