/** Prints the model as `docker compose config` does. */
import { stringify } from 'yaml';
import type { Project } from '../project.ts';
import { entrySchema, type Format, type ObjectSchema, type Schema } from './schema/schema.ts';
import { PROJECT } from './schema/spec.ts';

/** The YAML loads again to the same project, so `$` is escaped once it has been interpolated. */
export function renderProject(project: Project, format: Format, isInterpolated = true): string {
  const protect = (text: string): string => (isInterpolated ? text.replaceAll('$', '$$$$') : text);
  const printed = print(PROJECT, project, format);
  if (format === 'json') {
    return `${protect(JSON.stringify(printed, null, 2))}\n`;
  }
  const escaped = (_key: unknown, value: unknown) =>
    typeof value === 'string' ? protect(value) : value;
  // YAML 1.1 quotes more strings, such as `no` and `0440`, which suits every parser.
  return stringify(printed, escaped, {
    compat: 'yaml-1.1',
    lineWidth: 0,
    aliasDuplicateObjects: false,
  });
}

function print(schema: Schema | undefined, value: unknown, format: Format): unknown {
  if (!schema || value === null) return value;
  let printed = value;
  if (schema.kind === 'list') {
    printed = (value as unknown[]).map((item) => print(schema.item, item, format));
  } else if (schema.kind === 'map') {
    const entries = Object.entries(value as object).sort(([a], [b]) => (a < b ? -1 : 1));
    printed = Object.fromEntries(entries.map(([key, v]) => [key, print(schema.entry, v, format)]));
  } else if (typeof value === 'object') {
    const fields = schema.kind === 'object' ? schema : (schema.orMapping as ObjectSchema);
    printed = printObject(fields, value as Record<string, unknown>, format);
  }
  return schema.print ? schema.print(printed as never, format) : printed;
}

function printObject(schema: ObjectSchema, values: Record<string, unknown>, format: Format) {
  const printed: Record<string, unknown> = {};
  for (const [key, field] of Object.entries(schema.fields)) {
    const value = values[key];
    const isOmitted = value === undefined || field.isInternal || isOmittedZero(field, value);
    const absent = format === 'json' ? field.printsAbsent : undefined;
    const result = isOmitted ? absent : print(field, value, format);
    if (result !== undefined) printed[key] = result;
  }
  // Compose's JSON has `x-` keys at the top level only.
  if (format === 'yaml' || schema === PROJECT) {
    for (const key of Object.keys(values))
      if (!entrySchema(schema, key)) printed[key] = values[key];
  }
  return printed;
}

function isOmittedZero({ kind, printsZero }: Schema, value: unknown): boolean {
  if (printsZero || kind === 'object') return false;
  return kind === 'scalar' ? !value : Object.keys(value as object).length === 0;
}
