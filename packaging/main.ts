// Makes what swarm-ts is installed from, for each architecture: a Debian package, and a tarball of the same files.
//
//   npm run package                    both architectures, in dist/package
//   npm run package -- amd64           one of them
//   npm run package -- --quick         a third larger, in seconds instead of minutes
//   SOURCE_DATE_EPOCH=N                the time that all files have; without it, that of the last commit
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildServerPackages, parseArchitectures } from './server-packages.ts';

const root = resolve(import.meta.dirname, '..');
const { values: flags, positionals } = parseArgs({
  options: { quick: { type: 'boolean', default: false } },
  allowPositionals: true,
});
const options = { architectures: parseArchitectures(positionals), quick: flags.quick };
console.log((await buildServerPackages(root, join(root, 'dist/package'), options)).join('\n'));
