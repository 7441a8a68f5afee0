import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { SEED_LABEL } from '../../../../common/data/volume-policy.ts';
import { BIND_COPY_LIMITS } from '../../../../common/limits/bind-copies.ts';
import { type MergeArgs, mergeSeed } from '../../../../worker/engine/files/merge-seed.ts';
import { MANIFEST_XATTR } from '../../../../worker/engine/files/seed-manifest.ts';
import { type SeedEntry, splitSeeds } from '../../../../worker/engine/record/seeds.ts';
import { removeXattr } from '../../../../worker/runtime/system/file-syscalls.ts';
import { mkfifo } from '../../../../worker/runtime/system/libc.ts';

/** Contents by path; null is a directory. */
type Tree = Record<string, string | null>;
let directory: string;
const at = (path = '') => join(directory, 'volume', path);

function argsOf(tree: Tree, attributes: Partial<SeedEntry> = {}): MergeArgs {
  const entries = Object.entries<string | null>({ '': null, ...tree }).map(
    ([path, text], index) => {
      const entry = { path, uid: 0, gid: 0, mode: text === null ? 0o755 : 0o644, ...attributes };
      if (text === null) return entry;
      const content = join(directory, `content-${index}`);
      fs.writeFileSync(content, text);
      return { ...entry, content };
    },
  );
  return { root: at(), entries, subpaths: [''] };
}

const seed = (tree: Tree, attributes?: Partial<SeedEntry>) => mergeSeed(argsOf(tree, attributes));

function contents(root = at()): Tree {
  const read = (path: string) =>
    fs.lstatSync(path).isFile() ? fs.readFileSync(path, 'utf8') : null;
  return Object.fromEntries(
    fs
      .readdirSync(root, { recursive: true, encoding: 'utf8' })
      .map((path) => [path, read(join(root, path))]),
  );
}

function attributesOf(path: string): string {
  const { uid, gid, mode } = fs.statSync(at(path));
  return `${uid}:${gid} ${(mode & 0o7777).toString(8)}`;
}

describe('merging a seed', { skip: process.getuid?.() !== 0 && 'trusted xattrs need root' }, () => {
  beforeEach(() => {
    directory = fs.mkdtempSync('/var/tmp/swarm-seed-');
    fs.mkdirSync(at());
  });
  afterEach(() => fs.rmSync(directory, { recursive: true }));

  const cases: [name: string, container: string | undefined, source: Tree, expected: Tree][] = [
    ['a change in the source is applied', 'one', { f: 'two' }, { f: 'two' }],
    ['a removal in the source is applied', 'one', {}, {}],
    ['a file becomes a directory', 'one', { f: null, 'f/g': 'g' }, { f: null, 'f/g': 'g' }],
    ["a container's change stays", 'own', { f: 'one' }, { f: 'own' }],
    ["a container's change outlives the source", 'own', {}, { f: 'own' }],
    ["a container's removal stays", undefined, { f: 'one' }, {}],
    ['a removed file returns when the source changes', undefined, { f: 'two' }, { f: 'two' }],
    ['equal changes are no conflict', 'two', { f: 'two' }, { f: 'two' }],
  ];
  for (const [name, container, source, expected] of cases) {
    test(name, async () => {
      await seed({ f: 'one' });
      if (container) fs.writeFileSync(at('f'), container);
      else fs.rmSync(at('f'));
      for (const _ of [1, 2]) assert.deepEqual([await seed(source), contents()], [[], expected]);
    });
  }

  test('a conflict keeps both versions, and is reported until it is resolved', async () => {
    await seed({ f: 'one' });
    fs.writeFileSync(at('f'), 'own');
    for (const f of ['two', 'two', 'three']) {
      assert.deepEqual([await seed({ f }), contents()], [['f'], { f: 'own', '.f.swarm-new': f }]);
    }
    fs.rmSync(at('.f.swarm-new'));
    assert.deepEqual([await seed({ f: 'three' }), contents()], [[], { f: 'own' }]);
    await seed({ f: 'four' });
    fs.renameSync(at('.f.swarm-new'), at('f'));
    assert.deepEqual([await seed({ f: 'five' }), contents()], [[], { f: 'five' }]);
  });

  test("a removed directory stays only for a container's files", async () => {
    await seed({ a: null, 'a/f': 'f', b: null, 'b/f': 'f' });
    fs.writeFileSync(at('b/own'), 'own');
    await seed({});
    assert.deepEqual(contents(), { b: null, 'b/own': 'own' });
  });

  test("a container's file that the source gains is updated, but never removed", async () => {
    fs.writeFileSync(at('f'), 'own');
    fs.mkdirSync(at('d'));
    for (const f of ['own', 'edited']) await seed({ d: null, f, g: 'g' });
    await seed({});
    assert.deepEqual(contents(), { d: null, f: 'edited' });
  });

  for (const [name, uid, mode, expected] of [
    ["an empty source's owner may write beside the image's files", 0, 0o755, '991:0 775'],
    ["an empty source keeps the image's owner", 70, 0o755, '70:70 755'],
    ['an empty source keeps private data private', 0, 0o700, '0:0 700'],
  ] as const) {
    test(name, async () => {
      fs.writeFileSync(at('f'), 'image');
      fs.chownSync(at(), uid, uid);
      fs.chmodSync(at(), mode);
      await seed({}, { uid: 991 });
      assert.equal(attributesOf(''), expected);
    });
  }

  test('the seed of a subpath leaves the rest alone', async () => {
    await seed({ a: null, 'a/f': 'f', g: 'one' });
    await mergeSeed({ ...argsOf({ a: null }), subpaths: ['a'] });
    assert.deepEqual(contents(), { a: null, g: 'one' });
    assert.deepEqual(await seed({ a: null, g: 'two' }), []);
  });

  test('without a manifest nothing is replaced or removed', async () => {
    await seed({ f: 'one', g: 'g' });
    removeXattr(at(), MANIFEST_XATTR);
    assert.deepEqual(await seed({ f: 'two' }), ['f']);
    assert.deepEqual(contents(), { f: 'one', '.f.swarm-new': 'two', g: 'g' });
  });

  test('an interrupted merge can be rolled back', async () => {
    const first = { a: 'one', b: 'one' };
    await seed(first);
    const args = argsOf({ a: 'two', b: 'two' });
    fs.rmSync(args.entries.at(-1)?.content ?? '');
    await assert.rejects(mergeSeed(args), /ENOENT/);
    assert.deepEqual(contents(), { a: 'two', b: 'one' });
    fs.writeFileSync(at('.swarm-seed.tmp'), 'tw');
    assert.deepEqual([await seed(first), contents()], [[], first]);
  });

  test('symlinks are not followed, and FIFOs not opened', async () => {
    await seed({ d: null, 'd/canary': 'one', f: 'one', p: 'one' });
    fs.renameSync(at('d'), at('../outside'));
    for (const name of ['f', 'p']) fs.rmSync(at(name));
    fs.symlinkSync('../outside', at('d'));
    fs.symlinkSync('../outside/canary', at('f'));
    mkfifo(at('p'), 0o644);
    const args = argsOf({ d: null, 'd/canary': 'two', f: 'two', p: 'two' }, { mode: 0o777 });
    assert.deepEqual(await mergeSeed({ ...args, writer: { uid: 7, gid: 7 } }), [
      'd',
      'd/canary',
      'f',
      'p',
    ]);
    await seed({});
    assert.deepEqual(contents(at('../outside')), { canary: 'one' });
    assert.equal(attributesOf('../outside/canary'), '0:0 644');
  });

  test("a non-root writer gets root's files, and shares another user's", async () => {
    const writer = { uid: 7, gid: 8 };
    await seed({ f: 'f' });
    await mergeSeed({ ...argsOf({ f: 'f' }), writer });
    assert.deepEqual(['', 'f'].map(attributesOf), ['7:8 755', '7:8 644']);
    await mergeSeed({ ...argsOf({ g: 'g' }, { uid: 1000 }), writer });
    assert.equal(attributesOf('g'), '1000:8 664');
  });

  test("an update keeps a container's chown and chmod, until the source's mode changes", async () => {
    await seed({ f: 'one' });
    fs.chownSync(at('f'), 7, 7);
    fs.chmodSync(at('f'), 0o600);
    await seed({ f: 'two' });
    assert.equal(attributesOf('f'), '7:7 600');
    await seed({ f: 'two' }, { mode: 0o755 });
    assert.equal(attributesOf('f'), '7:7 755');
  });

  test('the manifest holds the largest seed, with the longest names', async () => {
    const names = Array.from({ length: BIND_COPY_LIMITS.entries.max }, (_, i) =>
      `${i}`.padEnd(255, 'x'),
    );
    await seed(Object.fromEntries(names.map((name) => [name, 'one'])));
    await seed({});
    assert.deepEqual(contents(), {});
  });
});

test('only files for a labelled volume are seeded, without setuid', () => {
  const paths = ['/.swarm-seed/v/f', '/.swarm-seed/v2/f', '/data/f'];
  const { seeds, injected } = splitSeeds(
    [
      { source: 'v', subpath: '', labels: { [SEED_LABEL]: './v' } },
      { source: 'v2', subpath: '', labels: {} },
    ],
    paths.map((path) => ({ path, uid: 0, gid: 0, mode: 0o4755, data: Buffer.of(), secret: false })),
    paths.map((source) => ({ source })),
  );
  assert.deepEqual(
    seeds.flatMap(({ entries }) => entries),
    [{ path: 'f', uid: 0, gid: 0, mode: 0o755, content: paths[0] }],
  );
  assert.deepEqual(
    injected.map(({ source }) => source),
    paths.slice(1),
  );
});
