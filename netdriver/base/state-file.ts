import { readFile } from 'node:fs/promises';
import { Mutex } from '../../common/async/semaphore.ts';
import { errorMessage, isSwarmError, type SwarmError } from '../../common/base/errors.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { writeFileAtomic } from '../../common/system/storage/atomic-file.ts';
import { decodeChecked, encodeChecked } from '../../common/system/storage/checksum.ts';
import { damagedFile } from '../../common/system/storage/damage.ts';
import type { StoredFormat } from '../../common/system/storage/stored-format.ts';

/** A JSON file that outlives the daemon: always whole, as the last save or the one before left it. */
export class StateFile<T extends object> {
  readonly #path: string;
  readonly #format: StoredFormat<T>;
  readonly #saving = new Mutex();

  constructor(path: string, format: StoredFormat<T>) {
    this.#path = path;
    this.#format = format;
  }

  /** Undefined when there is none. Throws SWM_DAMAGED or SWM_NEWER_FORMAT. */
  async load(): Promise<T | undefined> {
    let text: string;
    try {
      text = await readFile(this.#path, 'utf8');
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return undefined;
      throw this.#damaged(errorMessage(error));
    }
    const source = { name: this.#path, damaged: (what: string) => this.#damaged(what) };
    return this.#format.load(() => decodeChecked(text), source);
  }

  /** For content that can be rebuilt: a damaged file counts as none. A newer one is still refused. */
  async loadUnlessDamaged(logger: Logger): Promise<T | undefined> {
    try {
      return await this.load();
    } catch (error) {
      if (!isSwarmError(error, 'SWM_DAMAGED')) throw error;
      logger.warn({ err: error.message }, 'rebuilding a corrupt network state file');
      return undefined;
    }
  }

  /** For a file that is known to have been saved. */
  async loadSaved(): Promise<T> {
    const value = await this.load();
    if (value === undefined) throw this.#damaged('it is missing');
    return value;
  }

  /** Saves happen in the order of the calls. */
  save(value: T): Promise<void> {
    const text = encodeChecked(this.#format.stamp(value));
    return this.#saving.run(() => writeFileAtomic(this.#path, text));
  }

  #damaged(what: string): SwarmError {
    return damagedFile(this.#path, what, {
      hint:
        'Restore this file. To continue without it, delete it and the daemon-id file in the state ' +
        'directory: the predefined local networks are then recreated, and you must recreate your own.',
    });
  }
}
