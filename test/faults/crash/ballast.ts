import { appendFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage } from '../../../common/base/errors.ts';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { isOutOfSpace } from '../../../common/system/storage/damage.ts';

const FULL = ['ENOSPC'];

/** LevelDB does not say why it could not begin a compaction. */
export function isFullDisk(error: unknown): boolean {
  const message = errorMessage(error);
  return isOutOfSpace(message) || message.includes('could not be compacted');
}

/** The other writer on a `SmallDisk`. It runs as root, so it also takes ext4's reserved blocks. */
export class Ballast {
  readonly #dir: string;

  constructor(root: string) {
    this.#dir = join(root, 'ballast');
  }

  get isPresent(): boolean {
    return existsSync(this.#dir);
  }

  /** ext4 refuses a large write while a few blocks are left, so the last writes are small. */
  takeBlocks(): void {
    for (const size of [1024 * 1024, 4096]) {
      const data = Buffer.alloc(size);
      this.#untilFull(() => appendFileSync(join(this.#dir, 'blocks'), data));
    }
  }

  takeInodes(): void {
    this.#untilFull((n) => writeFileSync(join(this.#dir, String(n)), ''));
  }

  free(): void {
    rmSync(this.#dir, { recursive: true, force: true });
  }

  #untilFull(write: (n: number) => void): void {
    ignoringErrors(FULL, () => {
      mkdirSync(this.#dir, { recursive: true });
      for (let n = 0; ; n++) write(n);
    });
  }
}
