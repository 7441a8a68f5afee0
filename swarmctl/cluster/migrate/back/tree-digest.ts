import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import type { TarMember } from '../../../../common/formats/tar/reader.ts';
import { REPLACED } from './scripts.ts';

/** Sums up the names, kinds and contents of an archive's files, in any order. */
export class TreeDigest {
  /** For hard links: which name comes first differs between archives. */
  readonly #contents = new Map<string, string>();
  #sum = 0n;

  get value(): bigint {
    return this.#sum;
  }

  /** Passes the member's content on, and counts the member once that has been read. */
  async *add({ entry, content }: TarMember): AsyncGenerator<Buffer> {
    const hash = createHash('sha256').update(JSON.stringify([entry.type, entry.target]));
    for await (const chunk of content) {
      hash.update(chunk);
      yield chunk;
    }
    const path = posix.resolve('/', entry.path);
    const digest =
      entry.type === 'link'
        ? this.#contents.get(posix.resolve('/', entry.target))
        : hash.digest('base64');
    this.#contents.set(path, digest ?? '');
    if (!path.startsWith(`/${REPLACED}`))
      this.#sum += BigInt(`0x${createHash('sha256').update(`${digest}${path}`).digest('hex')}`);
  }

  async read(member: TarMember): Promise<void> {
    for await (const _ of this.add(member));
  }
}
