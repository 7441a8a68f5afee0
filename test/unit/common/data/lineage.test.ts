import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CopyVersion } from '../../../../common/data/lineage.ts';
import {
  descends,
  hasLostMost,
  isBehind,
  wasEmptiedSince,
  withSnapshot,
} from '../../../../common/data/lineage.ts';
import fc from '../../../support/fast-check.ts';

const SIZE = { files: 100, bytes: 409_600 };
const ORIGIN: CopyVersion = { dataId: 'x', generation: 1 };

function next(version: CopyVersion, branchId = 'b', size = SIZE): CopyVersion {
  return { ...version, lineage: withSnapshot(version.lineage, { branchId, size, takenAtMs: 0 }) };
}

test('descent agrees with the tree of snapshots, and is unknown only beyond the limit', () => {
  const step = fc.record({
    back: fc.oneof(fc.constant(0), fc.constant(0), fc.nat(5)),
    restarts: fc.boolean(),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 120, size: 'max' }), (steps) => {
      const nodes = [{ version: next(ORIGIN), ancestors: [0], branch: 'b' }];
      for (const { back, restarts } of steps) {
        const parent = nodes[Math.max(0, nodes.length - 1 - back)]!;
        const branch = restarts || parent !== nodes.at(-1) ? `${nodes.length}` : parent.branch;
        nodes.push({
          version: next(parent.version, branch),
          ancestors: [...parent.ancestors, nodes.length],
          branch,
        });
      }
      for (const { version, ancestors } of nodes) {
        for (const [at, other] of nodes.entries()) {
          const answer = descends(version, other.version);
          if (answer === 'unknown') assert.equal(version.lineage?.branches.length, 32);
          else assert.equal(answer === 'yes', ancestors.includes(at));
        }
      }
    }),
    { numRuns: 40 },
  );
});

test('a copy without a lineage proves nothing, and other data never descends', () => {
  assert.equal(descends(next(ORIGIN), ORIGIN), 'unknown');
  assert.equal(descends({ ...next(next(ORIGIN)), dataId: 'y' }, next(ORIGIN)), 'no');
  assert.equal(isBehind(next(ORIGIN), ORIGIN), false);
});

test('a home is behind a later snapshot, until a user raises its generation', () => {
  const [first, second] = [next(ORIGIN), next(next(ORIGIN))];
  assert.deepEqual(
    [ORIGIN, first, next(next(first, 'c'), 'c'), second, { ...first, generation: 2 }].map((home) =>
      isBehind(home, second),
    ),
    [true, true, true, false, false],
  );
});

test('a loss counts against the peak, so that small steps add up', () => {
  const full = next(ORIGIN);
  let version = full;
  const flags = [80, 60, 45, 100].map((files) => {
    version = next(version, 'b', { files, bytes: SIZE.bytes });
    return wasEmptiedSince(version, full);
  });
  assert.deepEqual(flags, [false, false, true, true]);
  assert.equal(wasEmptiedSince(next(version), version), false);
  assert.equal(wasEmptiedSince({ ...version, dataId: 'recovered' }, full), true);
});

test('a clean shutdown that removes two of three files is no loss', () => {
  const before = { files: 3, bytes: 100 };
  assert.deepEqual(
    [1, 0].map((files) => hasLostMost({ files }, before)),
    [false, true],
  );
});
