import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const DOOR = 'worker/engine/data/install.ts';

function filesWith(pattern: RegExp, ...dirs: string[]): string[] {
  return dirs
    .flatMap((dir) =>
      readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((file) => `${dir}/${file}`),
    )
    .filter((file) => file.endsWith('.ts') && pattern.test(readFileSync(file, 'utf8')))
    .sort();
}

test('only install.ts swaps a directory, or gives a volume the stamp of other data', () => {
  assert.deepEqual(
    filesWith(
      /(?<!function )exchangePaths\(|(?<!function )stampInstalled\(|volumes\.prepare\(/,
      'worker',
      'swarmd',
    ),
    [DOOR],
  );
  assert.deepEqual(filesWith(/stamps\.renew\(/, 'worker', 'swarmd'), [DOOR]);
  assert.deepEqual(filesWith(/stamps\.(install|promote|restore)\(/, 'worker', 'swarmd'), [
    'worker/engine/data/install-rules.ts',
  ]);
});

test('no other code that can find a volume removes or renames a tree, except its own', () => {
  const findsVolume = /\bmountpoint\b|directoryOf\(|'_data'|dataPath\(/;
  const removesTree =
    /removeTree\(|discardPath\(|\brename(Sync)?\((?!from:)|\brm(Sync|dir)?\([^;]*recursive: true/;
  const suspects = filesWith(findsVolume, 'worker', 'swarmd').filter((file) =>
    removesTree.test(readFileSync(file, 'utf8')),
  );
  assert.deepEqual(suspects, [
    'worker/engine/container/creator.ts', // a container's directory
    DOOR,
    'worker/engine/data/snapshot/store.ts', // volumes/.snapshots
    'worker/engine/data/standby/standbys.ts', // a seed into volumes/.staging
    'worker/engine/data/standby/store.ts', // volumes/.standby
    'worker/engine/data/transfer/receive/seed.ts', // a staged file
    'worker/engine/data/transfer/staging.ts', // volumes/.staging
    'worker/engine/volume/volumes.ts', // an anonymous volume, onto an empty directory only
  ]);
  assert.doesNotMatch(
    readFileSync('worker/engine/volume/volumes.ts', 'utf8'),
    /removeTree|\brm(Sync)?\(/,
  );
});

test('a standby copy is removed only by its store, for a reason that no caller can omit', () => {
  const dir = 'worker/engine/data/standby';
  const store = `${dir}/store.ts`;
  assert.deepEqual(filesWith(/catalog\.forget\(|(?<!function )keepStandby\(/, 'worker', 'swarmd'), [
    store,
  ]);
  assert.deepEqual(filesWith(/removeTree\(|discardPath\(|\brm(Sync)?\([^;]*recursive/, dir), [
    store,
  ]);
  assert.deepEqual(filesWith(/catalog\.commit\(/, 'worker', 'swarmd'), [
    `${dir}/promote.ts`, // keeps the record's directory
    `${dir}/target.ts`, // an update, after `standbyReason`
  ]);
  const source = readFileSync(store, 'utf8');
  assert.deepEqual(
    source.match(/async (drop|removeUnused)\b|judgeStandby(?=\()|discardPath|catalog\.forget/g),
    [
      'async drop',
      'judgeStandby',
      'discardPath',
      'catalog.forget',
      'async removeUnused',
      'discardPath',
    ],
  );
  assert.match(source, /drop\(\s*volume: string,\s*reason: DropReason,/);
  const optional = /\?: (Drop|Retire|Discard)Reason|\b(Drop|Retire|Discard)Reason = \{/;
  assert.deepEqual(filesWith(optional, 'manager', 'worker', 'swarmd'), [
    'swarmd/node-rpc/server/standby.ts', // an older leader's request, which keeps the copy
  ]);
});

test("only record.ts writes a service's releases, update status and previous spec", () => {
  const fields = 'releases|updateStatus|canaryStatus|acceptedAnswers|previousSpec(Version)?';
  // Stored objects are immutable, so a write is a literal that spreads the service.
  const literal = String.raw`\{\s*\.\.\.(?:[^{};]|\{[^{};]*\})*,\s*(${fields})\s*[:,}]`;
  const reset = String.raw`\b(${fields}): undefined`;
  assert.deepEqual(filesWith(new RegExp(`${literal}|${reset}`), 'manager', 'swarmd'), [
    'manager/model/releases/record.ts',
  ]);
  assert.deepEqual(filesWith(/(?<!function )\bwithReleases\(/, 'manager', 'swarmd'), [
    'manager/workloads/releases/apply.ts',
  ]);
});
