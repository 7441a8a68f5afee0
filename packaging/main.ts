// Makes what swarm-ts is installed from, for each architecture: a Debian package, and a tarball of the same files.
//
//   npm run package                    both architectures, in dist/package
//   npm run package -- amd64           one of them
//   npm run package -- --quick         a third larger, in seconds instead of minutes
//   SOURCE_DATE_EPOCH=N                the time that all files have; without it, that of the last commit
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { STATE_FORMAT } from '../swarmd/machine/state-format.ts';
import { buildDeb, tarballOf } from './deb.ts';
import { type Architecture, addNative, NODE_ARCHITECTURES, writeCommon } from './tree.ts';

const root = resolve(import.meta.dirname, '..');
const out = join(root, 'dist/package');
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
process.env['SOURCE_DATE_EPOCH'] ??= execFileSync('git', ['log', '-1', '--format=%ct'], {
  cwd: root,
  encoding: 'utf8',
}).trim();

const { values: flags, positionals: wanted } = parseArgs({
  options: { quick: { type: 'boolean', default: false } },
  allowPositionals: true,
});
const compression = flags.quick ? ['-Zzstd', '-z1'] : ['-Zxz'];
const all = Object.keys(NODE_ARCHITECTURES) as Architecture[];
const unknown = wanted.filter((name) => !all.some((architecture) => architecture === name));
if (unknown.length > 0) {
  console.error(`There is no package for ${unknown.join(', ')}, only for ${all.join(' and ')}.`);
  process.exit(1);
}
process.umask(0o022);
const common = join(out, 'common');
rmSync(common, { recursive: true, force: true });
await writeCommon(root, common);
for (const architecture of all.filter((name) => wanted.length === 0 || wanted.includes(name))) {
  const tree = join(out, architecture);
  rmSync(tree, { recursive: true, force: true });
  cpSync(common, tree, { recursive: true, verbatimSymlinks: true });
  addNative({ root, downloads: join(out, 'downloads'), architecture }, tree);
  const deb = join(out, `swarm-ts_${version}_${architecture}.deb`);
  const values = { VERSION: version, ARCHITECTURE: architecture, FORMAT: STATE_FORMAT };
  buildDeb({ tree, templates: join(root, 'packaging/debian'), values, compression }, deb);
  const { extension, data } = tarballOf(deb);
  const tarball = deb.replace(/deb$/, extension);
  writeFileSync(tarball, data);
  rmSync(join(tree, 'DEBIAN'), { recursive: true });
  console.log(`${deb}\n${tarball}`);
}
