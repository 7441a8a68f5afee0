// npm run map-stack -- DIRECTORY <LOG: rewrites the positions in a package's stack traces to those in the sources.
// DIRECTORY is the same build's /usr/lib/swarm-ts, or the directory of a client or npm package's programs.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';

/** A path or URL of a script, with line and column. */
const POSITION = /(?<![^\s(])(?:[^\s(]*[/\\])?([\w.-]+\.[cm]?js):(\d+):(\d+)/g;

const [directory = ''] = process.argv.slice(2);
const isDirectory = statSync(directory, { throwIfNoEntry: false })?.isDirectory();
const files = isDirectory ? readdirSync(directory, { recursive: true, encoding: 'utf8' }) : [];
const paths = new Map(
  files.filter((file) => file.endsWith('js.map')).map((file) => [basename(file, '.map'), file]),
);
if (paths.size === 0) {
  console.error(
    `"${directory}" has no source maps. Usage: npm run map-stack -- /usr/lib/swarm-ts <LOG`,
  );
  process.exit(2);
}
const maps = new Map<string, SourceMap>();
// A reader such as `head` may leave early.
process.stdout.on('error', () => process.exit(1));

for await (const line of createInterface(process.stdin))
  console.log(line.replace(POSITION, inSource));

function inSource(position: string, script: string, line: string, column: string): string {
  const path = paths.get(script);
  if (!path) return position;
  const map =
    maps.get(path) ?? new SourceMap(JSON.parse(readFileSync(join(directory, path), 'utf8')));
  maps.set(path, map);
  const entry = map.findEntry(Number(line) - 1, Number(column) - 1);
  if (!('originalSource' in entry) || !entry.originalSource) return position;
  const source = entry.originalSource.replace(/^(\.\.\/)+/, '');
  return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
}
