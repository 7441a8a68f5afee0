/** The files that Compose reads if none is named. Short commands load this, so it imports no parser. */
import { dirname, join } from 'node:path';
import type { Host } from './session.ts';

const FILE_NAMES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const OVERRIDE_NAMES = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

export function findDefaultFiles(
  start: string,
  isFile: Host['isFile'],
  warn: (text: string) => void,
): string[] {
  const firstOf = (names: readonly string[], directory: string) => {
    const found = names.filter((name) => isFile(join(directory, name)));
    if (found.length > 1) warn(`found ${found.join(' and ')}; using ${found[0]}`);
    return found.slice(0, 1).map((name) => join(directory, name));
  };
  for (let directory = start; ; directory = dirname(directory)) {
    const main = firstOf(FILE_NAMES, directory);
    if (main.length > 0) return [...main, ...firstOf(OVERRIDE_NAMES, directory)];
    if (directory === dirname(directory)) return [];
  }
}

/** True if no variable and no file could name a project. A `.env` file can set the variables. */
export function isOutsideProject({ cwd, env, isFile }: Host): boolean {
  return (
    !Object.keys(env).some((name) => /^COMPOSE_/i.test(name)) &&
    !isFile(join(cwd, '.env')) &&
    findDefaultFiles(cwd, isFile, () => {}).length === 0
  );
}
