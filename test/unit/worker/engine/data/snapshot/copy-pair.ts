import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { LocalCopy } from '../../../../../../worker/engine/data/snapshot/local-copy.ts';
import { RACY_MS } from '../../../../../../worker/engine/data/transfer/send/file-stamp.ts';
import { dataPath } from '../../../../../../worker/engine/data/transfer/staged-index.ts';
import fc from '../../../../../support/fast-check.ts';
import { applyEdits, someEdits } from '../transfer/edits.ts';
import { awaitNextCtime, snapshot } from '../transfer/trees.ts';

/** A source and its snapshot, with a clock by which every file has settled. */
export class CopyPair {
  readonly dir: string;
  readonly source: string;
  readonly staging: string;
  readonly copy: string;
  readonly #hasReflinks: boolean;

  constructor(parent: string, hasReflinks = false) {
    this.dir = mkdtempSync(join(parent, 'pair-'));
    this.source = join(this.dir, 'source');
    this.staging = join(this.dir, 'staging');
    this.copy = dataPath(this.staging);
    this.#hasReflinks = hasReflinks;
    for (const dir of [this.source, this.copy]) mkdirSync(dir, { recursive: true });
  }

  /** Runs `between` before the final pass, checks the copy, and returns the bytes written. */
  async sync(between = () => {}, maxBytes = Number.POSITIVE_INFINITY): Promise<number> {
    let written = 0;
    const copy = new LocalCopy(this, {
      hasReflinks: this.#hasReflinks,
      beforeWrite(bytes) {
        written += bytes;
        if (written > maxBytes) throw new Error('interrupted');
      },
      onProgress: () => {},
      now: () => Date.now() + 2 * RACY_MS,
    });
    try {
      await copy.open();
      await copy.pass(false);
      awaitNextCtime(this.dir);
      between();
      await copy.pass(true);
      await copy.finish();
    } finally {
      copy.close();
    }
    assert.deepEqual(snapshot(this.copy), snapshot(this.source));
    return written;
  }
}

/** After any edits and interruptions, a snapshot is an exact copy. */
export function checkRandomEdits(
  dir: string,
  hasReflinks: boolean,
  numRuns: number,
): Promise<void> {
  const cutAt = fc.option(fc.nat(40_000), { freq: 2, nil: undefined });
  const round = fc.record({ before: someEdits, between: someEdits, cutAt });
  const property = fc.asyncProperty(
    fc.array(round, { minLength: 3, maxLength: 4 }),
    async (rounds) => {
      const pair = new CopyPair(dir, hasReflinks);
      mkdirSync(join(pair.source, 'd'));
      for (const { before, between, cutAt } of rounds) {
        applyEdits(pair.source, before);
        await pair
          .sync(() => applyEdits(pair.source, between), cutAt)
          .catch((error: Error) => {
            if (error.message !== 'interrupted') throw error;
          });
      }
      await pair.sync();
      rmSync(pair.dir, { recursive: true });
    },
  );
  return fc.assert(property, { numRuns });
}
