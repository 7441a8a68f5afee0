import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { CliError } from '../../../../swarmctl/base/cli-error.ts';
import type { Project } from '../../../../swarmctl/compose/project.ts';
import { checkKeys } from '../../../../swarmctl/stack/convert/check-keys.ts';
import { KEY_RULES, KEY_SECTIONS } from '../../../../swarmctl/stack/convert/keys.ts';
import { Report } from '../../../../swarmctl/stack/convert/report.ts';
import { noCorpus } from '../../../support/skips.ts';
import { loadFiles } from '../compose/memory-host.ts';
import { convert, SHARED_DATA } from './fixture.ts';
import { ALTERNATIVES, GATES, SAMPLE_TREE, SAMPLES } from './key-samples.ts';

const SCHEMA = `${SHARED_DATA}/compose-go/schema/compose-spec.json`;
const skip = !existsSync(SCHEMA) && noCorpus(SCHEMA);

interface Schema {
  $ref?: string;
  $defs?: Record<string, Schema>;
  oneOf?: Schema[];
  anyOf?: Schema[];
  allOf?: Schema[];
  items?: Schema;
  properties?: Record<string, Schema>;
  patternProperties?: Record<string, Schema>;
}

function* schemaKeys(node: Schema, root: Schema, path: string): Iterable<string> {
  const target = node.$ref ? root.$defs?.[node.$ref.replace(/.*\//, '')] : undefined;
  for (const variant of [target, node.oneOf, node.anyOf, node.allOf].flat()) {
    if (variant) yield* schemaKeys(variant, root, path);
  }
  if (node.items) yield* schemaKeys(node.items, root, `${path}[]`);
  for (const [pattern, child] of Object.entries(node.patternProperties ?? {})) {
    if (pattern !== '^x-') yield* schemaKeys(child, root, `${path}.*`);
  }
  for (const [key, child] of Object.entries(node.properties ?? {})) {
    const childPath = path ? `${path}.${key}` : key;
    yield childPath;
    yield* schemaKeys(child, root, childPath);
  }
}

const stepsOf = (path: string) => path.split(/\.|(?=\[\])/);
const isBelow = (path: string, parent: string) =>
  path.startsWith(`${parent}.`) || path.startsWith(`${parent}[]`);

test('each key of the schema is honoured, warned about or refused', { skip }, () => {
  const schema = JSON.parse(readFileSync(SCHEMA, 'utf8')) as Schema;
  const keys = [...new Set(schemaKeys(schema, schema, ''))];
  assert.ok(keys.length > 300, `only ${keys.length} keys`);
  const isCovered = (key: string) =>
    KEY_RULES.has(key) ||
    [...KEY_RULES].some(([path, { outcome }]) => outcome !== 'honoured' && isBelow(key, path));
  const leaves = keys.filter((key) => !keys.some((other) => isBelow(other, key)));
  assert.deepEqual(
    leaves.filter((key) => !isCovered(key)),
    [],
  );
  assert.deepEqual(
    [...KEY_RULES.keys()].filter((path) => !keys.includes(path)),
    [],
  );
});

test('no key has two rules', () => {
  const keys = KEY_SECTIONS.flatMap(({ rules }) => rules.flatMap(({ keys }) => keys.split(' ')));
  assert.equal(keys.length, KEY_RULES.size);
});

/** Copies of `value` in which one occurrence of the path is replaced, or removed. */
function variants(
  value: unknown,
  [step, ...rest]: readonly string[],
  replacement: unknown,
): unknown[] {
  if (step === undefined) return [replacement];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value)
    .filter(([key]) => key === step || step === (Array.isArray(value) ? '[]' : '*'))
    .flatMap(([key, item]) =>
      variants(item, rest, replacement).map((one) =>
        Object.assign(structuredClone(value), { [key]: one }),
      ),
    );
}

function unlessRefused<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    if (error instanceof CliError) return undefined;
    throw error;
  }
}

test('each honoured key changes the spec or a build', () => {
  const outputOf = (sample: unknown) => {
    const { spec, builds } = convert(JSON.stringify(sample), {
      tree: SAMPLE_TREE,
      env: { A: '1', B: '2' },
    });
    return { spec, builds };
  };
  const outputs = SAMPLES.map(outputOf);
  const hasEffect = (path: string) => {
    for (const [index, sample] of SAMPLES.entries()) {
      for (const variant of variants(sample, stepsOf(path), GATES[path] ?? ALTERNATIVES[path])) {
        const output = unlessRefused(() => outputOf(variant));
        if (path in GATES ? !output : output && !isDeepStrictEqual(output, outputs[index]))
          return true;
      }
    }
    return false;
  };
  const idle: string[] = [];
  for (const [path, { outcome }] of KEY_RULES) {
    if (outcome === 'honoured' && !hasEffect(path)) idle.push(path);
  }
  assert.deepEqual(idle, []);
});

test('each other key is reported at its place', () => {
  for (const [path, { outcome, text }] of KEY_RULES) {
    if (outcome === 'honoured') continue;
    const model = stepsOf(path).reduceRight<unknown>(
      (value, step) => (step === '[]' ? [value] : { [step === '*' ? 'a' : step]: value }),
      'set',
    );
    const report = new Report(() => 'file:1:2');
    checkKeys(model as Project, report);
    const message = `file:1:2: ${path.replaceAll('*', 'a').replaceAll('[]', '[0]')}: ${text}`;
    if (outcome === 'warning') assert.deepEqual(report.finish(), [message]);
    else if (outcome === 'ignored') assert.deepEqual(report.finish(), []);
    else assert.throws(() => report.finish(), { message });
  }
});

test('the loader warns about version, which is not in the model', () => {
  const { warnings } = loadFiles({
    'compose.yaml': 'version: "3.8"\nservices: { a: { image: a } }',
  });
  assert.deepEqual(warnings, [`compose.yaml:1:1: version: ${KEY_RULES.get('version')?.text}`]);
});
