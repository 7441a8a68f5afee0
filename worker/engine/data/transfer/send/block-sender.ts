import type { Extent } from '../../../../../common/formats/tar/sparse-map.ts';
import { BLOCK_BYTES, type BlockHashes, dataBlocks, hashOf, readBlock } from '../blocks.ts';
import { encodeFrame, type ProbeAnswer } from '../frames.ts';
import { changedPages } from '../pages.ts';

/** Two probes are in flight, so that both nodes hash at the same time. */
const BLOCKS_PER_PROBE = 4;
/** A smaller block is not worth a round trip. */
const PROBED_BYTES_MIN = 32 * 1024;

/** Resolves with the answer to the oldest open probe. */
export type NextAnswer = () => Promise<ProbeAnswer>;

/** What the sender can learn about the receiver's version of a file. Nothing, if there is none. */
export interface Base {
  readonly hashes?: BlockHashes | undefined;
  readonly nextAnswer?: NextAnswer | undefined;
}

interface Block {
  readonly block: number;
  readonly extents: readonly Extent[];
  readonly data: Buffer;
  readonly hash: string | undefined;
}

/** The frames with a file's content. `onRead` may add frames after each block. */
export async function* sendBlocks(
  fd: number,
  size: number,
  { hashes, nextAnswer }: Base,
  onRead: (bytes: number) => Iterable<Buffer>,
): AsyncGenerator<Buffer> {
  const probes = nextAnswer && new Probes(nextAnswer);
  const holes = new Set(Object.keys(hashes ?? {}).map(Number));
  let read = 0;
  let from = 0;
  for (const [block, extents] of dataBlocks(fd, size)) {
    holes.delete(block);
    if (probes && !hashes && from < block) yield encodeFrame({ op: 'hole', from, to: block });
    from = block + 1;
    const data = readBlock(fd, block, size, extents);
    const found = { block, extents, data, hash: hashOf(data) };
    if (!hashes || hashes[block] !== found.hash) {
      const mayMatch = !hashes || (block in hashes && data.length >= PROBED_BYTES_MIN);
      if (probes && mayMatch) yield* probes.add(found);
      else yield blockFrame(found);
    }
    read += data.length;
    yield* onRead(read);
  }
  if (probes) yield* probes.flush(0);
  const to = Math.ceil(size / BLOCK_BYTES);
  if (probes && !hashes && from < to) yield encodeFrame({ op: 'hole', from, to });
  for (const block of holes) {
    if (block < to) yield encodeFrame({ op: 'block', block, extents: [] });
  }
}

/** Keeps the probed data until the answer arrives, because a live file may change meanwhile. */
class Probes {
  readonly #nextAnswer: NextAnswer;
  readonly #unasked: Block[] = [];
  readonly #open: Block[][] = [];

  constructor(nextAnswer: NextAnswer) {
    this.#nextAnswer = nextAnswer;
  }

  async *add(block: Block): AsyncGenerator<Buffer> {
    if (this.#unasked.push(block) === BLOCKS_PER_PROBE) yield* this.flush(1);
  }

  async *flush(leftOpen: number): AsyncGenerator<Buffer> {
    const asked = this.#unasked.splice(0);
    if (asked.length > 0) {
      this.#open.push(asked);
      yield encodeFrame({ op: 'probe', blocks: asked.map(({ block, hash }) => ({ block, hash })) });
    }
    for (const blocks of this.#open.splice(0, this.#open.length - leftOpen)) {
      const { pages } = await this.#nextAnswer();
      for (const [i, block] of blocks.entries()) {
        const theirs = pages[i];
        if (theirs !== null) yield theirs ? deltaFrame(block, theirs) : blockFrame(block);
      }
    }
  }
}

function deltaFrame(block: Block, pageHashes: string): Buffer {
  const extents = changedPages(block.data, pageHashes);
  const isData = (run: Extent) =>
    block.extents.some(
      ({ offset, length }) => offset <= run.offset && run.offset + run.length <= offset + length,
    );
  // Only a whole block can carry a new hole.
  return extents.every(isData) ? blockFrame({ ...block, extents }, true) : blockFrame(block);
}

function blockFrame({ block, data, extents, hash }: Block, isPartial?: true): Buffer {
  const body = extents.map(({ offset, length }) => data.subarray(offset, offset + length));
  return encodeFrame({ op: 'block', block, extents, hash, isPartial }, body);
}
