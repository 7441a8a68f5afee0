import { SwarmError } from '../../../common/base/errors.ts';
import { detachKeyCode, splitDetachKeys } from '../../../common/docker/containers/detach-keys.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';

/** Parses a key sequence in CLI syntax into bytes: `ctrl-p,ctrl-q`, `a,b`, `DEL`. */
export function parseDetachKeys(text?: string): number[] {
  const keys = splitDetachKeys(text);
  checkLimit(ENGINE_LIMITS.detachKeys, 'DetachKeys', keys.length);
  return keys.map((key) => {
    const code = detachKeyCode(key);
    if (code !== undefined) return code;
    throw new SwarmError('SWM_INVALID_ARGUMENT', `Invalid detach keys (${text}) provided`);
  });
}

/** Detects the detach sequence in input, even across chunks, and strips it. */
export class DetachParser {
  readonly #keys: readonly number[];
  #matched = 0;

  constructor(keys: readonly number[]) {
    this.#keys = keys;
  }

  /** `data` is the input to forward to the process. */
  push(chunk: Uint8Array): { data: Buffer; detached: boolean } {
    const out: number[] = [];
    for (const byte of chunk) {
      if (byte !== this.#keys[this.#matched]) {
        // The partial match was ordinary input.
        out.push(...this.#keys.slice(0, this.#matched));
        this.#matched = 0;
        if (byte !== this.#keys[0]) {
          out.push(byte);
          continue;
        }
      }
      this.#matched++;
      if (this.#matched === this.#keys.length) return { data: Buffer.from(out), detached: true };
    }
    return { data: Buffer.from(out), detached: false };
  }
}
