import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readEntries } from '../../../../swarmctl/options/environment.ts';
import { readOptions } from '../../../../swarmd/options/read-options.ts';

const directory = mkdtempSync(join(tmpdir(), 'swarm-limits-'));
after(() => rmSync(directory, { recursive: true }));

function fileOf(text: string): string {
  const path = join(directory, 'file');
  writeFileSync(path, text);
  return path;
}

const labels = (count: number) => `label: [${Array.from({ length: count }, (_, i) => `k${i}=v`)}]`;
const read = (text: string) => readOptions(['node', 'swarmd', '--config', fileOf(text)]);

const excessive: Record<string, [string, RegExp]> = {
  size: [`#${'x'.repeat(200_000)}`, /file size: 200001 bytes is over the limit of 131072 /],
  'nested lists': [`label: ${'['.repeat(50_000)}`, /17 levels is over the limit of 16 /],
  'nested blocks': ['- '.repeat(50_000), /17 levels is over the limit of 16 /],
  'values of an option': [labels(1_025), /label: count: 1025 is over the limit of 1024 /],
  'length of an option': [`label: a=${'x'.repeat(70_000)}`, /label: length: 70002 characters/],
  'amount of a resource': [
    `node-generic-resource: {disk: ${'9'.repeat(20)}}`,
    /disk: 9{20} is over/,
  ],
  aliases: ['insecure-registry: &a [x, y]\nlabel: [*a, *a]', /label must be a list, as in/],
};

for (const [name, [text, message]] of Object.entries(excessive)) {
  test(`a daemon's config file is refused: ${name}`, () => {
    assert.throws(() => read(text), { code: 'SWM_INVALID_ARGUMENT', message });
  });
}

test('an option may have as many values as the limit says', () => {
  assert.equal(read(labels(1_024)).label.length, 1_024);
});

test('an env file over the limit is refused', () => {
  const path = fileOf('A=1\n'.repeat(2 ** 20 + 1));
  assert.throws(
    () => readEntries(path, '--env-file', { err: process.stderr }),
    /--env-file .* is over the limit of 4194304 /,
  );
});
