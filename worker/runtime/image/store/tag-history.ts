import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../../common/async/clock.ts';
import { Mutex } from '../../../../common/async/semaphore.ts';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { ignoreMissing } from '../../../../common/base/system-errors.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { writeFileAtomic } from '../../../../common/system/storage/atomic-file.ts';
import { decodeChecked, encodeChecked } from '../../../../common/system/storage/checksum.ts';
import * as is from '../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../common/system/storage/stored-format.ts';

interface Resolution {
  /** Canonical `name:tag`. */
  readonly tag: string;
  readonly digest: string;
  /** In ms since 1970. */
  readonly at: number;
}

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
}

const TAGS_FORMAT = new StoredFormat({
  shape: is.object<{ readonly resolutions: readonly Resolution[] }>({
    resolutions: is.listOf(
      is.object<Resolution>({ tag: is.string, digest: is.string, at: is.number }),
    ),
  }),
});

/** The digests that registries gave this node for tags, newest first, for use in an outage. */
export class TagHistory {
  readonly #parts: Components;
  readonly #path: string;
  readonly #saving = new Mutex();
  #resolutions: Promise<readonly Resolution[]> | undefined;
  #saved: readonly Resolution[] | undefined;

  constructor(components: Components, init: { readonly stateDir: string }) {
    this.#parts = components;
    this.#path = join(init.stateDir, 'image-tags.json');
  }

  async of(tag: string): Promise<Resolution[]> {
    return (await this.#all()).filter((one) => one.tag === tag);
  }

  /** Never rejects, since a full disk must not fail a lookup. */
  async record(tag: string, digest: string): Promise<void> {
    const { clock, logger } = this.#parts;
    this.#resolutions = this.#all().then((all) => {
      const same = all.filter((one) => one.tag === tag);
      // The clock may have been set back.
      const at = Math.max(clock.now(), (same[0]?.at ?? 0) + 1);
      const versions = [{ tag, digest, at }, ...same.filter((one) => one.digest !== digest)];
      return [
        ...versions.slice(0, IMAGE_LIMITS.tagVersions.max),
        ...all.filter((one) => one.tag !== tag),
      ].slice(0, IMAGE_LIMITS.tagHistory.max);
    });
    await this.#saving
      .run(() => this.#save())
      .catch((error) => logger.warn({ err: errorMessage(error) }, 'cannot save the tag history'));
  }

  #all(): Promise<readonly Resolution[]> {
    this.#resolutions ??= this.#load().catch((error: unknown) => {
      this.#parts.logger.warn({ err: errorMessage(error) }, 'ignoring the stored tag history');
      return [];
    });
    return this.#resolutions;
  }

  async #load(): Promise<readonly Resolution[]> {
    const name = this.#path;
    const text = await readFile(name, 'utf8').catch(ignoreMissing);
    if (text === undefined) return [];
    const damaged = (what: string) => new SwarmError('SWM_DAMAGED', `${name} is damaged: ${what}`);
    return TAGS_FORMAT.load(() => decodeChecked(text), { name, damaged }).resolutions;
  }

  async #save(): Promise<void> {
    const resolutions = await this.#all();
    if (resolutions === this.#saved) return;
    await writeFileAtomic(this.#path, encodeChecked(TAGS_FORMAT.stamp({ resolutions })));
    this.#saved = resolutions;
  }
}
