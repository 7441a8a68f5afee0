// The differences between two service specs, field by field.

import type { FieldChange } from '../../common/docker/api-stack.ts';
import { formatDuration } from '../../common/docker/duration.ts';
import { diffSpecs, isDurationField, withResourceUnit } from '../../common/docker/spec-diff.ts';

const HIDDEN = '(hidden)';
/** Their values often hold credentials, and a dashboard is often on a shared screen. */
const SENSITIVE = /\.(Env|Options)\./;

export function specDiff(before: object, after: object): FieldChange[] {
  const isSet = (value: unknown) =>
    typeof value !== 'object' || Object.keys(value ?? {}).length > 0;
  return diffSpecs(before, after, { isSet, byPosition: true }).map(({ path, from, to }) => ({
    Path: path.replace(/^(TaskTemplate\.)?(ContainerSpec\.)?/, ''),
    From: display(path, from),
    To: display(path, to),
  }));
}

function display(path: string, value: unknown): string | undefined {
  if (value === undefined) return undefined;
  if (SENSITIVE.test(path)) return HIDDEN;
  if (typeof value === 'number' && isDurationField(path)) return formatDuration(value / 1e6);
  return Array.isArray(value) ? commandLine(value) : withResourceUnit(path, String(value));
}

/** Quotes the words whose boundaries would be unclear. */
export function commandLine(words: readonly string[]): string {
  const quoted = (word: string) => (word.includes("'") ? JSON.stringify(word) : `'${word}'`);
  return words.map((word) => (/^[^\s"']+$/.test(word) ? word : quoted(word))).join(' ');
}
