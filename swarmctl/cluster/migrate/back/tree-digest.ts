import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import type { TarMember } from '../../../../common/formats/tar/reader.ts';
import { TarReader } from '../../../../common/formats/tar/reader.ts';

/** The names, kinds and contents of an archive's files, in any order. */
export class TreeDigest {
  /** By path. Hard links have their file's digest, since their order differs between archives. */
  readonly #contents = new Map<string, string>();

  static async of(tar: AsyncIterable<Buffer>): Promise<TreeDigest> {
    const digest = new TreeDigest();
    for await (const member of new TarReader(tar).members()) await digest.read(member);
    return digest;
  }

  contains(other: TreeDigest): boolean {
    for (const [path, digest] of other.#contents)
      if (this.#contents.get(path) !== digest) return false;
    return true;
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
  }

  async read(member: TarMember): Promise<void> {
    for await (const _ of this.add(member));
  }
}
