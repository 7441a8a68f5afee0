import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import type { Schema } from '../../../../swarmctl/compose/load/schema/schema.ts';
import { PROJECT } from '../../../../swarmctl/compose/load/schema/spec.ts';
import { noCorpus } from '../../../support/skips.ts';
import { SAMPLES } from './oracle/cases.ts';

interface JsonSchema {
  $ref?: string;
  oneOf?: JsonSchema[];
  items?: JsonSchema;
  properties?: Record<string, JsonSchema>;
  patternProperties?: Record<string, JsonSchema>;
}

const FILE = join(SAMPLES, 'compose-go/schema/compose-spec.json');

function ourKeys(schema: Schema, path: string): string[] {
  if (schema.kind === 'list') return ourKeys(schema.item, `${path}[]`);
  if (schema.kind === 'map') return ourKeys(schema.entry, `${path}.*`);
  if (schema.kind === 'scalar') return schema.orMapping ? ourKeys(schema.orMapping, path) : [];
  return Object.entries(schema.fields)
    .filter(([key, field]) => !field.isInternal && !key.startsWith('x-'))
    .flatMap(([key, field]) => [`${path}.${key}`, ...ourKeys(field, `${path}.${key}`)]);
}

function specifiedKeys(
  schema: JsonSchema,
  path: string,
  resolve: (ref: string) => JsonSchema,
): string[] {
  const below = (inner: JsonSchema, step = '') => specifiedKeys(inner, path + step, resolve);
  if (schema.$ref) return below(resolve(schema.$ref));
  return [
    ...(schema.oneOf ?? []).flatMap((choice) => below(choice)),
    ...(schema.items ? below(schema.items, '[]') : []),
    ...Object.values(schema.patternProperties ?? {}).flatMap((entry) => below(entry, '.*')),
    ...Object.entries(schema.properties ?? {}).flatMap(([key, field]) => [
      `${path}.${key}`,
      ...below(field, `.${key}`),
    ]),
  ];
}

const skip = !existsSync(FILE) && noCorpus(FILE);

it('the schema has exactly the keys of the Compose specification', { skip }, () => {
  const root = JSON.parse(readFileSync(FILE, 'utf8'));
  const resolve = (ref: string) =>
    ref
      .split('/')
      .slice(1)
      .reduce((at, key) => at[key], root);
  // `external.name` is a short form, rewritten before the schema applies.
  const specified = specifiedKeys(root, '', resolve).filter(
    (key) => !key.endsWith('.external.name'),
  );
  assert.deepEqual(ourKeys(PROJECT, '').sort(), [...new Set(specified)].sort());
});
