import { keyOf } from './proof.ts';

/** A blob that is on its way to this node. */
export class Download {
  readonly digest: string;
  readonly size: number;
  /** All before this byte is on disk. */
  end = 0;
  isOver = false;
  #waiting: (() => void)[] = [];

  constructor({ digest, size }: { digest: string; size: number }) {
    this.digest = digest;
    this.size = size;
  }

  moveTo(end: number): void {
    this.end = end;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /** Resolves when `end` or `isOver` has changed. */
  change(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}

/** Those of this node, by `keyOf` the blob. */
export class Downloads {
  readonly #active = new Map<string, Download>();

  get(key: string): Download | undefined {
    return this.#active.get(key);
  }

  begin(blob: { readonly digest: string; readonly size: number }): Download {
    const download = new Download(blob);
    this.#active.set(keyOf(blob.digest), download);
    return download;
  }

  end(download: Download): void {
    download.isOver = true;
    download.moveTo(download.end);
    this.#active.delete(keyOf(download.digest));
  }
}
