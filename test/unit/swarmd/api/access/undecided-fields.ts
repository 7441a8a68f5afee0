import type { Fields } from '../../../../../swarmd/api/access/fields/table.ts';
import { SHAPES } from '../../../../../swarmd/api/access/redact.ts';
import { ROUTE_TABLE } from '../../../../../swarmd/api/access/route-table.ts';

/**
 * The observed fields, as `fieldEntries` lists them, that the table of their route lacks. This covers
 * the responses that have no type for the compiler to check.
 */
export function undecidedFields(entries: readonly string[]): string[] {
  const undecided = entries.flatMap((entry) => {
    const [, route = '', path = ''] = /^field \w+ (\w+ \S+) (.*): \w+$/.exec(entry) ?? [];
    const shape = ROUTE_TABLE[route.replaceAll(':id', '{id}')]?.[2]?.redact;
    const keys = path.replaceAll('[]', '').split('.').slice(1);
    if (!shape || isDecided(SHAPES[shape], keys)) return [];
    return [`swarmd/api/access/fields lacks ${shape}.${keys.join('.')}`];
  });
  return [...new Set(undecided)];
}

function isDecided(fields: Fields, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined || typeof fields === 'function') return true;
  if (typeof fields === 'string') return fields.split(/\s+/).includes(key);
  const child = fields[key] ?? fields['*'];
  return child ? isDecided(child, rest) : isDecided(fields['$'] ?? '', [key]);
}
