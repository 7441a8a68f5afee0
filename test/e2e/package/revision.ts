import { execFileSync } from 'node:child_process';
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Release } from '../../compat/releases.ts';
import { CACHE, cached } from './cache.ts';

const git = (...args: string[]) => execFileSync('git', args, { maxBuffer: 1 << 30 });

/** The path of a package: `name` itself, or that of this git revision, with a version below every release. */
export function packageOf(name: string): string {
  if (name.endsWith('.deb')) return resolve(name);
  const commit = git('rev-parse', '--short=10', '--verify', `${name}^{commit}`).toString().trim();
  return releasePackage({ commit, version: `0.0.0-${commit}` });
}

/** The path of a release's package, which is built once. */
export function releasePackage({ commit, version }: Pick<Release, 'commit' | 'version'>): string {
  return cached(`swarm-ts_${version}_${commit}.deb`, (target) => {
    const source = mkdtempSync(join(CACHE, 'source-'));
    try {
      execFileSync('tar', ['-x', '-C', source], { input: git('archive', commit) });
      const env = { ...process.env, SOURCE_DATE_EPOCH: '0' };
      const npm = (...args: string[]) =>
        execFileSync('npm', args, { cwd: source, env, stdio: ['ignore', 'ignore', 'inherit'] });
      npm('ci', '--no-audit', '--no-fund');
      npm('version', version, '--no-git-tag-version', '--allow-same-version');
      npm('run', 'package', '--', '--quick', 'amd64');
      renameSync(join(source, `dist/package/swarm-ts_${version}_amd64.deb`), target);
    } finally {
      rmSync(source, { recursive: true });
    }
  });
}

/** The directory with the files of a release's package. */
export function unpackedRelease(release: Release): string {
  const deb = releasePackage(release);
  return cached(`unpacked-${release.commit}`, (target) => {
    execFileSync('dpkg-deb', ['--extract', deb, target]);
  });
}
