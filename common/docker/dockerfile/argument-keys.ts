import { createHash } from 'node:crypto';
import { parseDockerfile, splitWords } from './parser.ts';

/** The builder expands variables in these. A RUN has the values in its cache key already. */
const EXPANDING = new Set([
  'ADD',
  'COPY',
  'ENV',
  'EXPOSE',
  'LABEL',
  'STOPSIGNAL',
  'USER',
  'VOLUME',
  'WORKDIR',
]);

/**
 * buildah's cache compares `ENV V=$VERSION` as written, and so returns an image with an earlier value. It does
 * compare the names of arguments: this declares one that is named after the values, before such a step.
 */
export function withArgumentKeys(text: string, args: Readonly<Record<string, string>>): string {
  const { escape: escapeChar, instructions } = parseDockerfile(text);
  const lines = text.split('\n');
  /** By name, a hash of all that may decide the argument's value. */
  const hashes = new Map<string, string>();
  const usedIn = (words: string) =>
    [...words.matchAll(/\$\{?(\w+)/g)].flatMap(([, name = '']) => hashes.get(name) ?? []);
  for (const { argument, endLine, line, name } of instructions) {
    const words = name === 'ARG' ? splitWords(argument, escapeChar) : [];
    // Older versions of buildah accept one argument per ARG.
    if (words.length > 1)
      lines.fill('', line, endLine)[line - 1] = words.map((word) => `ARG ${word}`).join('\n');
    for (const word of words) {
      const [key = ''] = word.split('=');
      hashes.set(key, hashOf([hashes.get(key), word, args[key], usedIn(word)]));
    }
    const used = EXPANDING.has(name) ? usedIn(argument) : [];
    if (used.length > 0) lines[line - 1] = `ARG cache_key_${hashOf(used)}=\n${lines[line - 1]}`;
  }
  return lines.join('\n');
}

function hashOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}
