import { Semaphore } from '../../../common/async/semaphore.ts';
import type { Snapshots } from '../../runtime/snapshots.ts';

/** Bounds concurrency: containerd walks a container's layer on every usage query. */
const WALKS_MAX = 4;

/** Disk usage of layers, in bytes. Image layers are immutable, so their sizes are cached. */
export class LayerSizes {
  readonly #snapshots: Snapshots;
  readonly #own = new Map<string, number>();
  readonly #whole = new Map<string, number>();
  readonly #walks = new Semaphore(WALKS_MAX);

  constructor(components: { snapshots: Snapshots }) {
    this.#snapshots = components.snapshots;
  }

  /** The sizes of a container's writable layer and of its whole filesystem. */
  async ofContainer(id: string): Promise<{ SizeRw: number; SizeRootFs: number }> {
    return this.#walks.run(async () => {
      const SizeRw = await this.#snapshots.usage(id);
      return { SizeRw, SizeRootFs: SizeRw + (await this.#below(id)) };
    });
  }

  /** The total size of image layers, by chain ID. */
  async sum(chainIds: Iterable<string>): Promise<number> {
    const sizes = await Promise.all([...chainIds].map((chainId) => this.of(chainId)));
    return sizes.reduce((total, size) => total + size, 0);
  }

  async of(chainId: string): Promise<number> {
    const known = this.#own.get(chainId);
    if (known !== undefined) return known;
    const size = await this.#snapshots.usage(chainId);
    if (size > 0) this.#own.set(chainId, size);
    return size;
  }

  forget(chainIds: Iterable<string>): void {
    for (const chainId of chainIds) {
      this.#own.delete(chainId);
      this.#whole.delete(chainId);
    }
  }

  async #below(key: string): Promise<number> {
    const parent = await this.#snapshots.parent(key);
    if (!parent) return 0;
    const known = this.#whole.get(parent);
    if (known !== undefined) return known;
    const size = (await this.of(parent)) + (await this.#below(parent));
    if (size > 0) this.#whole.set(parent, size);
    return size;
  }
}
