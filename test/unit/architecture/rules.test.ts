import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { after, before, test } from 'node:test';
import type { ICruiseResult, IFlattenedRuleSet } from 'dependency-cruiser';
import { MODULES } from './cruise.ts';
import { cyclicImports } from './graph.ts';
import { LAYERS, withoutLayer } from './layers.ts';
import { layersOf } from './picture.ts';

const CONFIG = resolve('.dependency-cruiser.cjs');
const { forbidden = [] } = createRequire(import.meta.url)(CONFIG) as IFlattenedRuleSet;

/** A tree in which every rule is broken once: a file, what it says, and the rule that it breaks. */
const BROKEN: readonly [file: string, text: string, rule: string][] = [
  ['common/a.ts', `import '../manager/index.ts';`, 'common-uses-only-its-layer'],
  ['manager/a.ts', `import type { W } from '../worker/index.ts';`, 'manager-uses-only-its-layer'],
  ['netdriver/a.ts', `import '../worker/index.ts';`, 'netdriver-uses-only-its-layer'],
  ['worker/a.ts', `import '../swarmd/main.ts';`, 'worker-uses-only-its-layer'],
  ['swarmd/a.ts', `import '../swarmctl/main.ts';`, 'swarmd-uses-only-its-layer'],
  ['swarmctl/a.ts', `import '../swarmd/main.ts';`, 'swarmctl-uses-only-its-layer'],
  ['swarmd/b.ts', `import '../manager/access/ca/a.ts';`, 'manager-only-through-its-index'],
  ['swarmd/c.ts', `import '../worker/engine/a.ts';`, 'worker-only-through-its-index'],
  ['swarmd/d.ts', `import '../netdriver/kernel/a.ts';`, 'netdriver-only-through-its-index'],
  ['manager/raft/a.ts', `import '../../common/a.ts';`, 'raft-depends-on-nothing'],
  ['manager/b.ts', `import './raft/a.ts';`, 'raft-only-through-its-index'],
  ['manager/store/a.ts', `import 'node:fs/promises';`, 'pure-code-does-no-io'],
  ['common/net/cidr.ts', `import 'node:fs';`, 'pure-code-does-no-io-but-net'],
  ['manager/store/b.ts', `import '../access/ca/a.ts';`, 'store-knows-only-types-of-consensus'],
  ...Object.entries(LAYERS).flatMap(([module, layers]) =>
    Object.entries(layers).map(([name, directories], index, all): [string, string, string] => {
      const above = all[index + 1] ? `${all[index + 1]?.[1].at(-1)}/types` : 'index';
      return [
        `${module}/${directories.at(-1)}/deep/up.ts`,
        `import type { W } from '../../${above}.ts';`,
        `no-upward-import-from-${module}-${name}`,
      ];
    }),
  ),
  ['manager/unlisted/b.ts', `import 'node:net';`, 'pure-code-does-no-io'],
  ['dashboard/a.ts', `import '../manager/index.ts';`, 'dashboard-uses-only-its-layer'],
  ['dashboard/b.ts', `import 'node:fs';`, 'dashboard-runs-in-a-browser'],
  ['common/b.ts', `import type { C } from './c.ts';`, 'no-circular'],
  ['common/d.ts', `import './nowhere.ts';`, 'no-unresolved'],
  ['common/e.ts', `import 'undeclared';`, 'no-undeclared-package'],
  ['common/f.ts', '', 'no-dead-module'],
];

const SOUND = [
  ...Object.entries(LAYERS).flatMap(([module, layers]) => [
    `${module}/index.ts`,
    ...Object.values(layers).map((directories) => `${module}/${directories.at(-1)}/types.ts`),
  ]),
  'manager/access/ca/a.ts',
  'netdriver/kernel/a.ts',
  'swarmctl/main.ts',
  'swarmd/main.ts',
  'worker/engine/a.ts',
];

/** Pairs of directories that import each other, although none of their files do. */
const CYCLE = {
  'manager/data/a.ts': `import '../edge/deep/a.ts'; import '../access/ca/a.ts';`,
  'manager/data/b.ts': `import '../controller/types.ts'; export type W = 1;`,
  'manager/edge/a.ts': `import type { W } from '../data/b.ts';`,
  'manager/edge/deep/a.ts': '',
  'worker/engine/one/a.ts': `import '../two/b.ts';`,
  'worker/engine/one/b.ts': '',
  'worker/engine/two/a.ts': `import '../one/b.ts';`,
  'worker/engine/two/b.ts': '',
};

let result: ICruiseResult;
let tree = '';
/** `RULE: FILE` for every violation in the tree. */
let broken: readonly string[] = [];

before(async () => {
  tree = await mkdtemp(join(tmpdir(), 'swarm-architecture-'));
  await writeFile(join(tree, 'package.json'), '{"dependencies": {"level": "*"}}');
  await writeFile(join(tree, 'tsconfig.json'), '{}');
  for (const name of ['level', 'undeclared']) {
    await write(`node_modules/${name}/package.json`, `{"name": "${name}", "main": "index.js"}`);
    await write(`node_modules/${name}/index.js`, '');
  }
  for (const file of SOUND) await write(file, 'export type W = 1;');
  await write('common/c.ts', `import './b.ts';`);
  for (const [file, text] of BROKEN) await write(file, text);
  for (const [file, text] of Object.entries(CYCLE)) await write(file, text);
  result = await cruise();
  broken = result.summary.violations.map(
    ({ rule, from, to }) => `${rule.name}: ${from === to ? to : from}`,
  );
});

after(() => rm(tree, { recursive: true }));

for (const [file, , rule] of BROKEN) {
  test(`${rule} is broken by ${file}`, () => {
    assert.ok(broken.includes(`${rule}: ${file}`), broken.join('\n'));
  });
}

test('every rule is known to find what it forbids', () => {
  const shown = new Set(BROKEN.map(([, , rule]) => rule));
  assert.deepEqual(
    forbidden.map(({ name }) => name).filter((name) => !shown.has(name ?? '')),
    [],
  );
});

test('a feature may import other features and lower layers', () => {
  assert.deepEqual(
    broken.filter((line) => /^no-upward.*manager\/data\//.test(line)),
    [],
  );
});

test('a cycle between directories is found at any depth, through types and subdirectories', () => {
  assert.deepEqual(
    cyclicImports(result.modules, MODULES)
      .filter((edge) => /\/(data|edge|one|two)\//.test(edge))
      .sort(),
    [
      'manager/data/a.ts → manager/edge/deep/a.ts',
      'manager/edge/a.ts → manager/data/b.ts',
      'worker/engine/one/a.ts → worker/engine/two/b.ts',
      'worker/engine/two/a.ts → worker/engine/one/b.ts',
    ],
  );
});

test('a directory that no layer lists is found', () => {
  assert.deepEqual(withoutLayer(result.modules), ['manager/unlisted']);
});

test('a picture omits implied imports and those of lower layers', () => {
  const imports = { a: ['b', 'c', 'store'], b: ['c'], c: [], store: [] };
  const modules = Object.entries(imports).map(([from, targets]) => ({
    source: `manager/${from}/a.ts`,
    dependencies: targets.map((to) => ({ resolved: `manager/${to}/a.ts` })),
  }));
  const picture = layersOf('manager', { foundation: ['store'], features: ['a', 'b', 'c'] });
  assert.deepEqual(
    picture(modules).filter((line) => line.includes('-->')),
    ['  a --> b', '  b --> c'],
  );
});

async function write(file: string, text: string): Promise<void> {
  await mkdir(dirname(join(tree, file)), { recursive: true });
  await writeFile(join(tree, file), `${text}\n`);
}

async function cruise(): Promise<ICruiseResult> {
  const program = resolve('node_modules/dependency-cruiser/bin/dependency-cruise.mjs');
  const args = [program, '--config', CONFIG, '--output-type', 'json', ...MODULES];
  const json = await new Promise<string>((fulfil) => {
    // Exits with the number of errors, which is what is wanted here.
    execFile(process.execPath, args, { cwd: tree, maxBuffer: 1 << 26 }, (_, out) => fulfil(out));
  });
  return JSON.parse(json) as ICruiseResult;
}
