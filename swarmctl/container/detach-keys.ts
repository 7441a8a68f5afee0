import { Transform, type TransformCallback } from 'node:stream';
import { detachKeyCode, splitDetachKeys } from '../../common/docker/containers/detach-keys.ts';
import { CliError } from '../base/cli-error.ts';

/** The bytes of `ctrl-p,ctrl-q`, `a,b` or `DEL`. */
export function parseDetachKeys(text: string | undefined): number[] {
  return splitDetachKeys(text).map((key) => {
    const code = detachKeyCode(key) ?? detachKeyCode(key.toLowerCase());
    if (code !== undefined) return code;
    throw new CliError(
      `invalid detach keys (${text}): use a letter, ctrl-LETTER, or a list of them`,
    );
  });
}

/**
 * Passes everything on (the server acts on the keys) and remembers whether they were typed, so that
 * the end of the output can be told from the end of the container.
 */
export class DetachWatcher extends Transform {
  readonly #keys: readonly number[];
  #matched = 0;
  #typed = false;

  constructor(keys: readonly number[]) {
    super();
    this.#keys = keys;
  }

  get typed(): boolean {
    return this.#typed;
  }

  override _transform(chunk: Buffer, _encoding: BufferEncoding, done: TransformCallback): void {
    for (const byte of chunk) {
      if (byte !== this.#keys[this.#matched]) this.#matched = 0;
      if (byte === this.#keys[this.#matched]) this.#matched += 1;
      if (this.#matched < this.#keys.length) continue;
      this.#typed = true;
      this.#matched = 0;
    }
    done(null, chunk);
  }
}
