import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readAtMost } from '../../../../common/async/read-at-most.ts';
import fc from '../../../support/fast-check.ts';

test('all of a stream within the limit, and nothing behind it', async () => {
  const sizes = fc.array(fc.nat({ max: 20 }));
  await fc.assert(
    fc.asyncProperty(sizes, fc.nat({ max: 200 }), async (chunks, max) => {
      let given = 0;
      const source = async function* () {
        for (const size of chunks) {
          given += size;
          yield Buffer.alloc(size, 'x');
        }
      };
      const total = chunks.reduce((sum, size) => sum + size, 0);
      const reading = readAtMost(source(), max, () => new Error('too long'));
      if (total <= max) return assert.equal((await reading).length, total);
      await assert.rejects(reading, /too long/);
      assert.ok(given <= max + 20, 'stopped with the chunk that was too much');
    }),
  );
});
