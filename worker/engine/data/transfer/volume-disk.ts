import type { EvictableKind, Reclaimer } from '../../disk/reclaimer.ts';
import { checkingSpace, checkSpace, fits, type Headroom } from './space.ts';
import type { TreeSize } from './tree-summary.ts';

/** Small, because the stream may be compressed. */
const STREAM_CHECK_BYTES = 256 * 1024;
/** What a transfer process may write between two checks of its input. */
const STREAM_AHEAD: TreeSize = { bytes: 8 * 1024 * 1024, files: 1_000 };

/** Makes space for incoming data on the volumes' filesystem. */
export class VolumeDisk {
  readonly #reclaimer: Reclaimer;
  readonly #dir: string;

  constructor(components: { readonly reclaimer: Reclaimer }, init: { readonly dir: string }) {
    this.#reclaimer = components.reclaimer;
    this.#dir = init.dir;
  }

  /** Throws if `growth` does not fit after eviction. */
  require(subject: string, growth: TreeSize, headroom?: Headroom): Promise<void> {
    return this.#reclaimer.require((disk) => checkSpace(disk, subject, growth, headroom), {
      dir: this.#dir,
    });
  }

  /** Like `require` for an upper bound, which need not fit. */
  async expect(growth: TreeSize, kinds?: readonly EvictableKind[]): Promise<void> {
    await this.#reclaimer.reclaim((disk) => fits(disk, growth), { dir: this.#dir, kinds });
  }

  /** Passes on a stream of unknown size, evicting ahead of its reader's writes. */
  async *receiving(input: AsyncIterable<Buffer>, headroom?: Headroom): AsyncGenerator<Buffer> {
    let mayHelp = true;
    const check = async (): Promise<void> => {
      // Without anything left to evict, each further attempt would only slow the stream.
      if (!mayHelp) return;
      mayHelp = await this.require('the stream', STREAM_AHEAD, headroom).then(
        () => true,
        () => false,
      );
    };
    await check();
    yield* checkingSpace(input, check, STREAM_CHECK_BYTES);
  }

  retrying<T>(action: () => Promise<T>): Promise<T> {
    return this.#reclaimer.retrying(action, this.#dir);
  }
}
