import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ACCEPTED } from './accepted.ts';
import type { Transcript } from './transcript.ts';
import { judge } from './verdict.ts';

test("the manual's table has each accepted difference, and says which get a warning", () => {
  const page = readFileSync('docs/reference/compose.md', 'utf8');
  const lines = page.split('## Differences at run time')[1]?.match(/^\| .*/gm) ?? [];
  const rows = lines.slice(1).map((line) => line.split('|').map((cell) => cell.trim()));
  assert.deepEqual(
    rows.map((cells) => [cells[1], Boolean(cells[4])]),
    ACCEPTED.map(({ row, warning }) => [row, Boolean(warning)]),
  );
});

function reporting(key: string, value: string, output = '', code = 0): Transcript {
  const events = [{ service: 'web', run: '1', kind: 'fact', key, value } as const];
  return {
    assignments: { subnets: [], vips: {}, containers: {} },
    steps: [{ step: 'up', code, output, events }],
  };
}

const problemsOf = (compose: Transcript, stack: Transcript): string =>
  judge({ name: 'app', services: { web: {} } }, compose, stack, ACCEPTED).problems.join();

test('another value than the accepted one is a problem, and so is a failed step', () => {
  const compose = reporting('MTU', '1500');
  assert.equal(problemsOf(compose, reporting('MTU', '1450')), '');
  assert.match(problemsOf(compose, reporting('MTU', '576')), /app\/web, up, MTU/);
  assert.match(problemsOf(compose, reporting('MTU', '1500', '', 1)), /failed on stack/);
});

test('a difference that can hurt needs a warning for its service', () => {
  const compose = reporting('env CONSTANT', '{{ "text" }}');
  const warned = (key: string) =>
    reporting('env CONSTANT', 'text', `WARNING: services.${key}: expanded as a task template`);
  assert.equal(problemsOf(compose, warned('web')), '');
  assert.match(problemsOf(compose, warned('db')), /lacks the warning/);
});
