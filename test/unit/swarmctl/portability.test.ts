// Guards that need no Windows. test/e2e/long/windows-client.test.ts runs the client under Wine.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { win32 } from 'node:path';
import { test } from 'node:test';
import { build } from 'esbuild';
import type { FileAccess } from '../../../swarmctl/base/disk-files.ts';
import { windowsRefusal } from '../../../swarmctl/container/copy/omissions.ts';
import { convert, convertWeb, memoryFiles } from './convert/fixture.ts';
import { run } from './run.ts';

const UNPORTABLE: readonly [RegExp, string][] = [
  [/import \{[^}]*\b(relative|sep)\b[^}]*\} from 'node:path'/, 'use relativePosix or toPosix'],
  [/env(\.HOME\b|\['HOME'\])/, 'use homeDirectory'],
  [/process\.gete?[ug]id!?\(/, 'Windows has no user IDs'],
  [
    /(Sync|File|Stream|open|mkdtemp)\(\s*['`]\/(dev|proc|sys|tmp|etc)\b/,
    'the path exists only on Linux',
  ],
  [/\b(spawn|execFile)(Sync)?\(\s*'(?!ssh)/, 'only OpenSSH is installed everywhere'],
];

test('swarmctl avoids what only Linux has', () => {
  const files = readdirSync('swarmctl', { recursive: true, encoding: 'utf8' });
  const findings = files
    .filter((file) => file.endsWith('.ts') && !file.startsWith('base/platform/'))
    .flatMap((file) => {
      const source = readFileSync(`swarmctl/${file}`, 'utf8');
      return UNPORTABLE.filter(([pattern]) => pattern.test(source)).map(
        ([, why]) => `${file}: ${why}`,
      );
    });
  assert.deepEqual(findings, []);
});

/** The Compose loader and converter with the path functions of Windows, on drive C:. */
async function windowsConverter(): Promise<typeof convert> {
  const { outputFiles } = await build({
    entryPoints: ['test/unit/swarmctl/convert/fixture.ts'],
    bundle: true,
    platform: 'node',
    packages: 'external',
    define: { 'process.platform': '"win32"' },
    write: false,
  });
  const path = { ...win32, resolve: (...parts: string[]) => win32.resolve('C:\\', ...parts) };
  const require = (id: string) => (id === 'node:path' ? path : createRequire(import.meta.url)(id));
  const module: { exports?: { convert: typeof convert } } = {};
  new Function('module', 'require', outputFiles[0]!.text)(module, require);
  return module.exports!.convert;
}

test('a project has the same spec, and so the same volumes, from Windows and from Linux', async () => {
  const volumes = [
    './conf:/etc/conf/:ro',
    './var/data:/data',
    './var/data/a/b:/b',
    '/data/cache',
    '../up:/up',
    '/srv:/srv',
  ];
  const yaml = JSON.stringify({ services: { web: { image: 'web', volumes } } });
  const linux = memoryFiles({
    'conf/a/b': '1',
    'var/data/a/b/c': '2',
    'var/data/cache/d': '3',
    '../up/e': '4',
  });
  const toLinux = (path: string) => path.replace('C:', '').replaceAll('\\', '/');
  const files: FileAccess = {
    list: (path) => linux.list(toLinux(path)),
    read: (path, max) => linux.read(toLinux(path), max),
    stat: (realPath) => {
      const info = linux.stat(toLinux(realPath));
      return info && { ...info, realPath };
    },
  };
  const expected = convert(yaml, { files: linux });
  const actual = (await windowsConverter())(yaml, { files });
  assert.deepEqual([actual.spec, actual.warnings], [expected.spec, expected.warnings]);
});

test('names that mean something else on Windows are not unpacked there', () => {
  const file = (name: string) => windowsRefusal({ path: `top/${name}`, type: 'file', target: '' });
  const link = (target: string) => windowsRefusal({ path: 'top/a', type: 'symlink', target });
  for (const name of ['a\\b', 'a:b', 'NUL', 'com1.txt', 'aux/a', 'a.', 'a ', 'a?', 'a\n', '\xff']) {
    assert.ok(file(name) && link(name), name);
  }
  for (const name of ['.env', 'a b/c', 'null', 'com10', 'a.con', './a/']) {
    assert.deepEqual([file(name), link(name)], [undefined, undefined], name);
  }
  assert.ok(link('/etc'));
});

test('a built or mounted script that Linux cannot execute gets a warning', () => {
  const warnings = (keys: string, script: string, Dockerfile = 'CMD ["/srv/bin/start"]') => {
    const memory = memoryFiles({ Dockerfile, 'bin/start': script });
    const stat = (path: string) => memory.stat(path) && { ...memory.stat(path)!, mode: 0o755 };
    return convertWeb(keys, { files: { ...memory, stat } }).warnings.join('\n');
  };
  for (const keys of ['build: .', 'volumes: ["./bin:/b:ro"]', 'volumes: ["./bin:/b"]']) {
    assert.match(warnings(keys, '#!/bin/sh\r\n'), /bin\/start has CRLF line ends.*\.gitattributes/);
    assert.match(warnings(keys, '\uFEFF#!/bin/sh\n'), /bin\/start starts with a BOM/);
    assert.doesNotMatch(warnings(keys, '#!/bin/sh\n# \r\n'), /cannot execute/);
  }
  assert.doesNotMatch(warnings('build: .', '#!/bin/sh\r\n', 'RUN dos2unix bin/start'), /CRLF/);
});

test("a Compose file's seccomp profile may have a BOM", () => {
  const tree = { 'p.json': '\uFEFF{"defaultAction": "SCMP_ACT_ALLOW"}\r\n' };
  const { Privileges } = convertWeb('security_opt: [seccomp=p.json]', { tree }).container;
  assert.equal(
    JSON.parse(atob(Privileges?.Seccomp?.Profile ?? '')).defaultAction,
    'SCMP_ACT_ALLOW',
  );
});

test("Docker Desktop's socket and pipe are named, with the way to a cluster", async () => {
  for (const host of ['unix:///nonexistent/.docker/run/docker.sock', 'npipe:////./pipe/none']) {
    const { stderr } = await run(undefined, ['-H', host, 'node', 'ls']);
    assert.match(stderr, /desktop.*cluster create.*context use/i);
  }
});
