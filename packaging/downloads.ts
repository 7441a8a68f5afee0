import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

/** One release of an npm package, and what its archive must hash to. */
export interface Pin {
  readonly name: string;
  readonly version: string;
  readonly integrity: string;
}

const CACHE = join(
  process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
  'swarm-ts/downloads',
);

/** Fetches the archive of a package with npm, once per machine. Returns its path. */
export function fetchPackage({ name, version, integrity }: Pin): string {
  const file = `${name.replace('@', '').replace('/', '-')}-${version}.tgz`;
  const path = join(CACHE, file);
  if (!existsSync(path)) {
    mkdirSync(CACHE, { recursive: true });
    // A concurrent build must not read a partial file.
    const staging = mkdtempSync(`${path}.`);
    try {
      execFileSync('npm', [
        'pack',
        `${name}@${version}`,
        '--silent',
        '--pack-destination',
        staging,
      ]);
      renameSync(join(staging, file), path);
    } finally {
      rmSync(staging, { recursive: true, force: true });
    }
  }
  const found = `sha512-${createHash('sha512').update(readFileSync(path)).digest('base64')}`;
  if (found === integrity) return path;
  throw new Error(`${path} is not ${name} ${version}: its hash is ${found}, and not ${integrity}.`);
}

/** One file of a package's archive, which is read no further than to there. */
export function extract(archive: string, file: string): Buffer {
  const maxBuffer = 1 << 30;
  return execFileSync('tar', ['-xzOf', archive, '--occurrence=1', `package/${file}`], {
    maxBuffer,
  });
}
