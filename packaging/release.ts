// Builds a release: the server packages, the client's npm package, and SHA256SUMS.
//
//   npm run release                    both architectures, in dist/release
//   npm run release -- --quick amd64   one of them, a third larger, in seconds instead of minutes
//   npm run release -- --out DIR
//   npm run release -- --url URL       where the directory will be served; without it, the client looks in DIR
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { CHECKSUMS } from '../swarmctl/cluster/release/manifest.ts';
import { buildClientPackage } from './client/package.ts';
import { buildServerPackages, parseArchitectures } from './server-packages.ts';

const root = resolve(import.meta.dirname, '..');
const { values: flags, positionals } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    out: { type: 'string', default: join(root, 'dist/release') },
    url: { type: 'string' },
  },
  allowPositionals: true,
});
const architectures = parseArchitectures(positionals);
if (flags.url !== undefined && !isPublicUrl(flags.url)) {
  console.error('--url requires an http or https URL without credentials: the client embeds it.');
  process.exit(1);
}
// npm runs scripts in the project's root, and INIT_CWD is where the user is.
const out = resolve(process.env['INIT_CWD'] ?? '.', flags.out);
mkdirSync(out, { recursive: true });
// Files appear in `out` atomically, so that concurrent builds and readers never see a partial one.
const staging = mkdtempSync(join(out, '.staging-'));
try {
  const servers = await buildServerPackages(root, staging, { architectures, quick: flags.quick });
  const digests = digestsOf(servers);
  const client = await buildClientPackage(root, staging, { location: flags.url ?? out, digests });
  const all = { ...digests, ...digestsOf([client]) };
  const lines = Object.entries(all).map(([name, digest]) => `${digest}  ${name}\n`);
  writeFileSync(join(staging, CHECKSUMS), lines.join(''));
  for (const name of [...Object.keys(all), CHECKSUMS]) {
    renameSync(join(staging, name), join(out, name));
    console.log(join(out, name));
  }
} finally {
  rmSync(staging, { recursive: true, force: true });
}

function isPublicUrl(text: string): boolean {
  return URL.canParse(text) && /^https?:\/\/[^/@]+(\/|$)/.test(text);
}

function digestsOf(paths: readonly string[]): Record<string, string> {
  const sha256 = (path: string) => createHash('sha256').update(readFileSync(path)).digest('hex');
  return Object.fromEntries(paths.map((path) => [basename(path), sha256(path)]));
}
