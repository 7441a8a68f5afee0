import { type TarMember, TarReader } from './reader.ts';
import { bytesIn } from './sparse-map.ts';
import { endMarker, packEntry, paxHeader } from './writer.ts';

/** The `comment` record of a file whose holes became zeros. Other programs ignore comments. */
export const EXPANDED_COMMENT = 'swarm: expanded sparse file';

const ZEROS = Buffer.alloc(64 * 1024);

/** The archive with its sparse files as regular ones, for BusyBox, which reads no sparse format. */
export async function* expandSparse(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const tar = new TarReader(input);
  for await (const member of tar.members()) {
    if (tar.globals.size > 0) yield paxHeader('g', [...tar.globals]);
    tar.globals.clear();
    const isSparse = bytesIn(member.extents) < member.entry.size;
    yield* packEntry(
      member.entry,
      () => filled(member),
      isSparse ? [['comment', EXPANDED_COMMENT]] : [],
    );
  }
  yield endMarker();
}

async function* filled({ chunks, entry }: TarMember): AsyncGenerator<Buffer> {
  let end = 0;
  for await (const [chunk, offset] of chunks) {
    yield* zeros(offset - end);
    yield chunk;
    end = offset + chunk.length;
  }
  yield* zeros(entry.size - end);
}

function* zeros(length: number): Generator<Buffer> {
  for (let left = length; left > 0; left -= ZEROS.length) yield ZEROS.subarray(0, left);
}
