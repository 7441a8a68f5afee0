/**
 * `node --import tsx test/compat/api-fields/from-swagger.ts SWAGGER.yaml...` rewrites fields.txt from the
 * specifications of the announced and of the newest API version, which are in the Go module
 * github.com/moby/moby/api.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { parse } from 'yaml';
import { FIELDS_FILE } from './inventory.ts';

interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema;
}

interface Swagger {
  readonly definitions: Readonly<Record<string, Schema>>;
  readonly paths: Record<string, Record<string, { parameters?: readonly Parameter[] }>>;
}

interface Parameter {
  readonly in: string;
  readonly name: string;
  readonly schema?: Schema;
}

const fields = new Set<string>();
for (const file of process.argv.slice(2)) {
  const swagger = parse(readFileSync(file, 'utf8'), { uniqueKeys: false }) as Swagger;
  for (const [path, methods] of Object.entries(swagger.paths)) {
    for (const [method, { parameters = [] }] of Object.entries(methods)) {
      const names = parameters.flatMap(({ in: place, name, schema }) =>
        place === 'query' ? [`?${name}`] : leavesOf(swagger, schema),
      );
      for (const name of names) fields.add(`${method.toUpperCase()} ${path} ${name}\n`);
    }
  }
}
writeFileSync(FIELDS_FILE, [...fields].sort().join(''));

/** A list is transparent, and `*` stands for the keys of a map of objects. */
function leavesOf(swagger: Swagger, schema: Schema | undefined): string[] {
  if (!schema) return [];
  const { $ref = '', additionalProperties, allOf = [], items, properties = {} } = schema;
  const parts = [swagger.definitions[$ref.replace('#/definitions/', '')], items, ...allOf];
  return [
    ...parts.flatMap((part) => leavesOf(swagger, part)),
    ...leavesOf(swagger, additionalProperties).map((leaf) => `*.${leaf}`),
    ...Object.entries(properties).flatMap(([name, property]) => {
      const leaves = leavesOf(swagger, property);
      return leaves.length > 0 ? leaves.map((leaf) => `${name}.${leaf}`) : [name];
    }),
  ];
}
