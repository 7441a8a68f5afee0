import assert from 'node:assert/strict';
import { isAscii } from 'node:buffer';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Metafile } from 'esbuild';
import { bundleDaemon, UNUSED } from '../../../packaging/bundle-daemon.ts';
import { assertWithinBudget } from '../../bench/work/budgets.ts';
import { copyAddons } from '../../support/bundled.ts';

/** Behind an `import()`, so that only a node that uses them evaluates them. */
const LARGE_FEATURES = [
  'manager/edge/certificates/acme/issuer.ts',
  'netdriver/proxy/supervisor.ts',
  'node_modules/undici/',
  'node_modules/ws/',
  'swarmd/dashboard/server.ts',
  'swarmd/recovery/archiver.ts',
  'worker/engine/data/restic/runner.ts',
];

const directory = mkdtempSync(join(tmpdir(), 'bundle-'));
const daemon = join(directory, 'swarmd.mjs');
let metafile: Metafile;

before(async () => {
  metafile = await bundleDaemon(process.cwd(), directory);
  copyAddons(directory);
});
after(() => rmSync(directory, { recursive: true }));

/** The sources that `entry` imports without `import()`. */
function evaluatedWith(entry: string): string[] {
  const found = new Set([entry]);
  for (const path of found) {
    for (const each of metafile.inputs[path]?.imports ?? [])
      if (each.kind !== 'dynamic-import') found.add(each.path);
  }
  return [...found];
}

/** Runs `swarmd` after the script `preload`. */
function swarmd(preload: string, ...args: string[]) {
  const script = join(directory, 'preload.cjs');
  writeFileSync(script, preload);
  const options = { encoding: 'utf8', cwd: '/' } as const;
  return spawnSync(process.execPath, ['--require', script, daemon, ...args], options);
}

test('each program is one file, which needs only Node.js and the addons', () => {
  const imports = Object.values(metafile.outputs).flatMap((output) => output.imports);
  assert.deepEqual(
    imports.filter(({ external }) => !external),
    [],
  );
  assert.match(swarmd('', '--help').stdout, /--state-dir/);
  // These come from `nativeBeside`, which matches nothing once a package moves its loader.
  for (const addon of ['classic-level', 'koffi'])
    assert.ok(readFileSync(daemon, 'latin1').includes(`("./${addon}.node")`), addon);
});

test('the relay is a small program of its own', () => {
  assert.ok(readFileSync(daemon, 'latin1').includes('./relay-main'));
  assert.ok((metafile.outputs['relay-main.mjs']?.bytes ?? Infinity) < 300_000);
});

test('the programs are ASCII, which V8 keeps at one byte per character', () => {
  const programs = readdirSync(directory).filter((name) => name.endsWith('.mjs'));
  const notAscii = programs.filter((name) => !isAscii(readFileSync(join(directory, name))));
  assert.deepEqual(notAscii, [], 'escape the characters in regular expressions');
});

test("a daemon evaluates the leader's modules when it starts, and no large feature", () => {
  const sources = evaluatedWith('swarmd/program/run.ts');
  assert.ok(sources.includes('manager/leader/leader-role.ts'));
  const importedLater = sources
    .filter((path) => path.startsWith('manager/'))
    .flatMap((path) => metafile.inputs[path]?.imports ?? [])
    .filter(({ kind }) => kind === 'dynamic-import');
  assert.deepEqual(
    importedLater.map(({ path }) => path),
    ['manager/edge/certificates/acme/issuer.ts'],
  );
  for (const feature of LARGE_FEATURES) {
    assert.ok(existsSync(feature), `${feature} has moved`);
    assert.ok(!sources.some((path) => path.startsWith(feature)), feature);
  }
  const sizes = metafile.outputs['swarmd.mjs']?.inputs ?? {};
  const bytes = sources.reduce((all, path) => all + (sizes[path]?.bytesInOutput ?? 0), 0);
  assertWithinBudget('daemon start', { 'kB of code': Math.round(bytes / 1e3) });
});

test('the daemon maps a copy of an addon, and the original if it can make none', () => {
  const printMaps = `const fs = require('node:fs');
    process.on('exit', () => console.error(fs.readFileSync('/proc/self/maps', 'utf8')));`;
  const fullDisks = `fs.writeFileSync = ((write) => (file, data) => {
    if (typeof file === 'number') throw new Error('ENOSPC');
    write(file, data);
  })(fs.writeFileSync);`;
  const runs = [printMaps, printMaps + fullDisks].map((preload) => swarmd(preload, '--version'));
  assert.deepEqual(
    runs.map(({ status, stderr }) => [status, stderr.includes(join(directory, 'koffi.node'))]),
    [
      [0, false],
      [0, true],
    ],
  );
});

test('an unexpected error has a stack with function names, which maps to the sources', () => {
  const fault = `globalThis.setInterval = () => {
      String.prototype.startsWith = () => null.fault;
    };`;
  const { status, stderr: input } = swarmd(fault, 'validate', '--config', '/dev/null');
  assert.equal(status, 1);
  assert.match(input, /^swarmd: TypeError: .*'fault'.*\n +at runSubcommand \(/s);
  const args = ['--import', 'tsx', 'packaging/map-stack.ts', directory];
  const mapped = execFileSync(process.execPath, args, { input, encoding: 'utf8' });
  const line = /at runSubcommand \(swarmd\/program\/subcommand\.ts:(\d+):/.exec(mapped)?.[1];
  const source = readFileSync('swarmd/program/subcommand.ts', 'utf8').split('\n');
  assert.match(source[Number(line) - 1] ?? mapped, /readOptions\(argv\)/);
});

test('fastify does not load the packages that the bundle omits', () => {
  const script = `
    import { createRequire } from 'node:module';
    import { silentLogger } from './common/log/logger.ts';
    import { emptyApp } from './swarmd/api/app.ts';
    await emptyApp(silentLogger).get('/', async () => ({})).ready();
    console.log(Object.keys(createRequire(import.meta.url).cache).join());`;
  const args = ['--import', 'tsx', '--input-type=module', '--eval', script];
  const loaded = execFileSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual(
    ['fastify', ...UNUSED].filter((name) => loaded.includes(`/node_modules/${name}/`)),
    ['fastify'],
  );
});
