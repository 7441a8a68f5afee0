// The differences between two service specs, field by field.
import type { FieldChange } from '../../common/docker/api-stack.ts';
import { formatDuration } from '../../common/docker/duration.ts';

const HIDDEN = '(hidden)';
/** Their values often hold credentials, and a dashboard is often on a shared screen. */
const SENSITIVE = /\.(Env|Options)\./;
/** The API has these in nanoseconds. */
const DURATION = /(Delay|Monitor|Window|Period|Interval|Timeout)$/;

export function specDiff(from: object, to: object): FieldChange[] {
  const [before, after] = [new Map(leavesOf(from, '')), new Map(leavesOf(to, ''))];
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((path) => before.get(path) !== after.get(path))
    .map((path) => {
      const shown = (value?: string) =>
        value !== undefined && SENSITIVE.test(path) ? HIDDEN : value;
      return {
        Path: path.replace(/^\.(TaskTemplate\.)?(ContainerSpec\.)?/, ''),
        From: shown(before.get(path)),
        To: shown(after.get(path)),
      };
    });
}

function leavesOf(value: unknown, path: string): [string, string][] {
  if (value === null || value === undefined) return [];
  if (typeof value === 'number' && DURATION.test(path))
    return [[path, formatDuration(value / 1e6)]];
  if (typeof value !== 'object') return [[path, String(value)]];
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) {
    if (path.endsWith('.Env'))
      return value.map((entry) => [`${path}.${entry.split('=')[0]}`, entry]);
    return value.length === 0 ? [] : [[path, commandLine(value)]];
  }
  return Object.entries(value).flatMap(([key, item]) => leavesOf(item, `${path}.${key}`));
}

/** Quotes the words whose boundaries would be unclear. */
export function commandLine(words: readonly string[]): string {
  const quoted = (word: string) => (word.includes("'") ? JSON.stringify(word) : `'${word}'`);
  return words.map((word) => (/^[^\s"']+$/.test(word) ? word : quoted(word))).join(' ');
}
