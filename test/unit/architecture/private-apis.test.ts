import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MODULES } from './cruise.ts';

/** Syntactic signs of private API use, each with an example. A cast to a named type is not detected. */
const SIGNS: readonly (readonly [RegExp, string])[] = [
  [/[\w)\]][?!]?(\.|\[')_[a-zA-Z]|^\s*\??\._[a-zA-Z]/, 'socket._handle.fd'],
  [/\{ _[a-z]\w*.*\} =/, 'const { _handle } = socket;'],
  [/\bprocess\.binding\b|\bgetOwnPropertySymbols\b/, "process.binding('uv')"],
  [/\.(assignSocket|detachSocket|shouldKeepAlive)\b/, 'response.assignSocket(socket)'],
  [
    /(from |import |import\(|require\()'[@\w][^']*\/(build|dist|lib|src)\//,
    "import '@grpc/grpc-js/build/src/server.js'",
  ],
  [
    /\bas unknown as \{|\bas any\b[;,)]|@ts-(expect-error|ignore)/,
    'server as unknown as { hidden: number }',
  ],
  [
    /\.prototype\.\w+ \??\??= |(assign|defineProperty)\([\w.]+\.prototype\b/,
    'Socket.prototype.end = end',
  ],
  [/\b(experimental|symbols)\.\w/, 'logger[symbols.streamSym]'],
  [/\bsetFlagsFromString\(|\b_ZN\d/, "setFlagsFromString('--lazy')"],
  [/\bonLoad\(\{ filter: \/\\\/(?!swarmctl\b)/, 'onLoad({ filter: /\\/library\\/file/ }, patch)'],
];

/** Their casts reach documented APIs that the type declarations lack. */
const UNTYPED = ['manager/consensus/log/db.ts', 'netdriver/gossip/transport/polyfill.ts'];

function isPrivateUse(line: string): boolean {
  const isProse = /^\s*(\/\/|\/?\*)/.test(line) && !line.includes('@ts-');
  return !isProse && SIGNS.some(([sign]) => sign.test(line));
}

function documentedUses(): { file: string; testFile: string }[] {
  const sections = readFileSync('docs/dependencies.md', 'utf8').split(/^## /m);
  const table = sections.find((section) => section.startsWith('Private APIs')) ?? '';
  const rows = table.matchAll(/\| `(\S+)` \| `(test\/\S+)` \|$/gm);
  return Array.from(rows, ([, file = '', testFile = '']) => ({ file, testFile }));
}

test('private APIs are used only in the files that docs/dependencies.md lists', () => {
  const allowed = [...UNTYPED, ...documentedUses().map(({ file }) => file)];
  const uses = [...MODULES, 'packaging']
    .flatMap((root) => readdirSync(root, { recursive: true }).map((path) => `${root}/${path}`))
    .filter((file) => /\.tsx?$/.test(file) && !/\/(dist|node_modules)\//.test(file))
    .filter((file) => !allowed.includes(file))
    .flatMap((file) =>
      readFileSync(file, 'utf8')
        .split('\n')
        .filter(isPrivateUse)
        .map((line) => `${file}: ${line.trim()}`),
    );
  assert.deepEqual(uses, []);
});

test('each listed file and its test exist', () => {
  const files = documentedUses().flatMap(({ file, testFile }) => [file, testFile]);
  assert.deepEqual(
    files.filter((file) => !existsSync(file)),
    [],
  );
});

test('the check tells private APIs from public ones', () => {
  for (const [, example] of SIGNS) assert.ok(isPrivateUse(example), example);
  const harmless = [
    'override _read(): void {',
    "import 'preact/hooks';",
    "join(volume, '_data')",
    '// socket._handle',
    'onLoad({ filter: /\\/swarmctl\\/own-file/ }, replace)',
  ];
  assert.deepEqual(harmless.filter(isPrivateUse), []);
});
