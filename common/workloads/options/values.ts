// Parsers for the values in the table of service options. Each throws SWM_INVALID_ARGUMENT.
import { booleanOf } from '../../base/boolean.ts';
import { invalid, type SwarmError } from '../../base/errors.ts';
import { closestWord } from '../../base/spelling.ts';
import { CPUSET } from '../../docker/containers/cgroup-options.ts';
import { parseSize } from '../../formats/units.ts';

export function expected(what: string, text: string, known: readonly string[] = []): SwarmError {
  const meant = closestWord(text, known);
  return invalid(
    `expected ${what}, found ${JSON.stringify(text.slice(0, 100))}`,
    meant && `Did you mean ${meant}?`,
  );
}

export function boolean(text: string): boolean {
  const value = booleanOf(text);
  if (value === undefined) throw expected('true or false', text);
  return value;
}

export function oneOf(choices: readonly string[], text: string): string {
  if (!choices.includes(text)) throw expected(choices.join(' or '), text, choices);
  return text;
}

export function integer({ min, max }: { min: number; max: number }, text: string): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (!(value >= min && value <= max)) throw expected(`an integer from ${min} to ${max}`, text);
  return value;
}

export function size(text: string): number {
  const bytes = parseSize(text) ?? 0;
  if (bytes > 0 && Number.isSafeInteger(bytes)) return bytes;
  throw expected('a size such as 64m or 1g, above 0 and below 8p', text);
}

export function cpuset(text: string): string {
  const ascends = (range: string) => {
    const [first = '', last = first] = range.split('-');
    return Number(first) <= Number(last);
  };
  if (CPUSET.test(text) && text.split(',').every(ascends)) return text;
  throw expected('a list such as 0-2,7', text);
}

/** Splits PATH:VALUE at the last colon, since paths in /dev/disk/by-path contain colons. */
export function deviceValue(text: string): { path: string; value: string } {
  const [, path, value] = /^(\/.+):([^:]+)$/.exec(text) ?? [];
  if (path && value) return { path, value };
  throw expected('a block device and a value, such as /dev/sda:100', text);
}

export function annotation(text: string): Record<string, string> {
  const [, key, value = ''] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  // The agent records reserved devices in an annotation, which a spec must not forge.
  if (key && !key.startsWith('swarm.')) return { [key]: value };
  throw expected('KEY=VALUE with a key outside swarm.*', text);
}

export function runtimeName(text: string): string {
  if (/^\w[\w.-]*$/.test(text)) return text;
  throw expected('the name of a runtime or shim', text);
}
