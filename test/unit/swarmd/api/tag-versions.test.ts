import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TagSource } from '../../../../common/api/docker/distribution.ts';
import { rankDigests } from '../../../../swarmd/api/tag-versions.ts';

/** Reports are `NODE SOURCE DIGEST TIME`. In a result, `a<b` is `a` with a warning about `b`. */
const CASES: [title: string, reports: string[], ranked: string][] = [
  ['the last answer wins', ['manager registry a 1', 'manager registry b 2'], 'b a<b'],
  [
    'a tag may move back',
    ['manager registry a 3', 'worker registry b 2', 'worker registry a 1'],
    'a b<a',
  ],
  ['a spec cannot overrule the registry', ['worker registry a 1', 'manager pinned b 2'], 'a b<a'],
  ['a worker cannot overrule a manager', ['manager registry a 1', 'worker registry b 2'], 'a<b b'],
  [
    "a running task confirms a worker's answer",
    ['manager registry a 1', 'worker registry b 2', 'manager pinned b 3'],
    'b a<b',
  ],
  [
    'the first pin dates a digest',
    ['worker pinned a 1', 'worker pinned b 2', 'manager pinned a 3'],
    'b a<b',
  ],
  ['an undated pin may be the newer one', ['manager pinned a 1', 'worker pinned b 0'], 'a<b b<a'],
  ['a later build wins', ['manager registry a 1', 'manager local b 2'], 'b a<b'],
  ['an earlier build loses', ['manager local a 1', 'manager registry b 2'], 'b a<b'],
];

for (const [title, lines, expected] of CASES) {
  test(`versions of a tag: ${title}`, () => {
    const reports = lines.map((line) => {
      const [node, source, Digest = '', at] = line.split(' ');
      return {
        Digest,
        Source: source as TagSource,
        SeenAt: Number(at),
        isFromManager: node === 'manager',
      };
    });
    const ranked = rankDigests(reports).map(({ digest, newer }) =>
      newer ? `${digest}<${newer}` : digest,
    );
    assert.equal(ranked.join(' '), expected);
  });
}
