import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The code that a simulation runs. */
const SOURCES = ['common', 'manager', 'worker', 'test/sim'];
/** Seeds have 32 bits; this leaves space for those that follow the first. */
const HEX_DIGITS = 7;

/** The first seed for the checkout in `root`: from its commit, or without Git from its sources. */
export function commitSeed(root: string): number {
  const hash = commitOf(root) ?? hashOfSources(root);
  return Number.parseInt(hash.slice(0, HEX_DIGITS), 16);
}

function commitOf(root: string): string | undefined {
  // Git would answer for an enclosing repository.
  if (!existsSync(join(root, '.git'))) return undefined;
  const git = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: root, encoding: 'utf8' });
  return git.status === 0 ? git.stdout : undefined;
}

function hashOfSources(root: string): string {
  const hash = createHash('sha256');
  for (const directory of SOURCES.map((name) => join(root, name))) {
    const files = readdirSync(directory, { recursive: true, encoding: 'utf8' });
    for (const file of files.filter(isSource).sort())
      hash.update(readFileSync(join(directory, file)));
  }
  return hash.digest('hex');
}

function isSource(file: string): boolean {
  return file.endsWith('.ts') && !/(^|\/)(dist|node_modules)\//.test(file);
}
