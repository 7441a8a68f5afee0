import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { stringify } from 'yaml';
import { type Random, randomInt } from '../../../../common/base/random.ts';
import { ComposeError } from '../../../../swarmctl/compose/compose-error.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { loadFiles } from './memory-host.ts';

function property(name: string, check: (random: Random) => void): void {
  it(name, () => {
    for (let seed = 1; seed <= 60; seed++) {
      try {
        check(seededRandom(seed));
      } catch (cause) {
        throw new Error(`seed ${seed}`, { cause });
      }
    }
  });
}

const pick = <T>(random: Random, items: readonly T[]) =>
  items[randomInt(random, 0, items.length - 1)]!;
const several = <T>(random: Random, most: number, make: () => T) =>
  Array.from({ length: randomInt(random, 0, most) }, make);
const noise = (random: Random) =>
  several(random, 12, () => pick(random, [...'aA$${}:-?+#=\'"\\ \né'])).join('');

const ENV: Record<string, string> = { SET: '$EMPTY}', EMPTY: '' };

function interpolated(template: string): unknown {
  const text = JSON.stringify({ 'x-value': template });
  return loadFiles({ 'compose.yaml': text }, { env: ENV }).project['x-value'];
}

function fromEnvFile(text: string) {
  const files = { 'compose.yaml': 'services: {web: {image: a, env_file: a.env}}', 'a.env': text };
  return loadFiles(files).project.services.web?.environment;
}

/** A template, built together with its value. */
function template(random: Random, depth: number): [string, string] {
  const parts = several(random, 3, (): [string, string] => {
    const name = pick(random, ['SET', 'EMPTY', 'UNSET']);
    const value = ENV[name];
    const [inner, innerValue] = depth > 0 ? template(random, depth - 1) : ['x', 'x'];
    return pick<[string, string]>(random, [
      [':-a', ':-a'],
      ['$$', '$'],
      [`$${name}.`, `${value ?? ''}.`],
      [`\${${name}}`, value ?? ''],
      [`\${${name}-${inner}}`, value ?? innerValue],
      [`\${${name}:-${inner}}`, value || innerValue],
      [`\${${name}+${inner}}`, value === undefined ? '' : innerValue],
      [`\${${name}:+${inner}}`, value ? innerValue : ''],
    ]);
  });
  return [parts.map(([text]) => text).join(''), parts.map(([, value]) => value).join('')];
}

function loadsOrIsRefused(load: () => unknown): void {
  try {
    load();
  } catch (error) {
    assert.ok(error instanceof ComposeError && error.location, `${error}`);
  }
}

describe('interpolation', () => {
  property('evaluates nested templates, and never the value of a variable', (random) => {
    const [text, value] = template(random, 3);
    assert.equal(interpolated(text), value);
  });
  property('restores any text whose dollars are doubled', (random) => {
    const text = noise(random);
    assert.equal(interpolated(text.replaceAll('$', '$$$$')), text);
  });
  property('locates whatever it refuses', (random) => {
    loadsOrIsRefused(() => interpolated(noise(random)));
  });
});

describe('env files', () => {
  property('restore any quoted value, and the last of a name wins', (random) => {
    const pairs = several(
      random,
      6,
      () => [pick(random, ['A', 'b.c', 'export']), noise(random)] as const,
    );
    const lines = pairs.map(([name, value]) => {
      const isSingle = !value.includes('\\') && random.float() < 0.5;
      const quoted = isSingle
        ? `'${value.replaceAll("'", "\\'")}'`
        : `"${value.replace(/["$\\]/g, '\\$&')}"`;
      const [before, equals] = [pick(random, ['', ' ', 'export ']), pick(random, ['=', ': '])];
      return before + name + equals + quoted + pick(random, ['', ' # "', '\n\n# a']);
    });
    assert.deepEqual(fromEnvFile(lines.join('\n')), Object.fromEntries(pairs));
  });
  property('locate whatever they refuse', (random) => {
    loadsOrIsRefused(() => fromEnvFile(`A=${noise(random)}`));
  });
});

describe('merging', () => {
  function service(random: Random): object {
    const word = () => pick(random, ['a', 'b', 'c']);
    const words = () => [...new Set(several(random, 3, word))];
    const pairs = () => words().map((key) => [key, word()]);
    const all = {
      user: word(),
      command: pick<unknown>(random, [words(), words().join(' ')]),
      environment: pick<unknown>(random, [
        Object.fromEntries(pairs()),
        pairs().map((pair) => pair.join('=')),
      ]),
      cap_add: words(),
      ports: several(random, 3, () => `${randomInt(random, 1, 3)}:80`),
      volumes: pairs().map(([target, source]) => `./${source}:/${target}`),
      deploy: { placement: { constraints: words() } },
    };
    return {
      image: word(),
      ...Object.fromEntries(Object.entries(all).filter(() => random.float() < 0.6)),
    };
  }
  const document = (web: object) => stringify({ services: { web } });
  const merged = (...documents: string[]) =>
    loadFiles({ 'compose.yaml': documents.join('---\n') }).project.services.web;

  property('is idempotent', (random) => {
    const [a, b] = [document(service(random)), document(service(random))];
    assert.deepEqual(merged(a, b, b), merged(a, b));
  });
  property('gives the same through override files, extends and include', (random) => {
    const [a, b] = [document(service(random)), service(random)];
    const projects: Record<string, string>[] = [
      { 'compose.yaml': a, 'compose.override.yaml': document(b) },
      {
        'compose.yaml': document({ ...b, extends: { file: 'a.yml', service: 'web' } }),
        'a.yml': a,
      },
      { 'compose.yaml': `include: [a.yml]\n${document(b)}`, 'a.yml': a },
    ];
    for (const files of projects) {
      assert.deepEqual(loadFiles(files).project.services.web, merged(a, document(b)));
    }
  });
  property('forgets the base under !override and !reset', (random) => {
    const [a, b] = [service(random), document(service(random))];
    assert.deepEqual(merged(document(a), b.replace('web:', 'web: !override')), merged(b));
    const reset = 'services: {web: {ports: !reset []}}';
    assert.deepEqual(merged(document(a), reset), merged(document({ ...a, ports: undefined })));
  });
});
