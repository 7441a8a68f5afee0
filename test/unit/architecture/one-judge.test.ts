// The managers judge health. Clients show their answer, and only one file stands in for older daemons.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as findings from '../../../common/api/health/findings.ts';
import { KINDS } from '../../../manager/model/health/kinds.ts';

const FALLBACK = 'swarmctl/service/progress/fallback.ts';
/** These are also states of tasks, updates or stacks, or reasons for a task's state. */
const AMBIGUOUS = [
  'stopped',
  'starting',
  'updating',
  'sleeping',
  'oom-killed',
  'awaiting-container',
  'awaiting-port',
  'seed-conflict',
];

function clientFilesWith(...patterns: string[]): string[] {
  const pattern = new RegExp(patterns.join('|'));
  return ['dashboard', 'swarmctl']
    .flatMap((dir) =>
      readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((file) => `${dir}/${file}`),
    )
    .filter((file) => /\.tsx?$/.test(file) && pattern.test(readFileSync(file, 'utf8')))
    .sort();
}

test('no client names kinds of findings', () => {
  const kinds = Object.keys(KINDS);
  const lists = Object.entries(findings)
    .filter(([, value]) => Array.isArray(value) && value.every((one) => one in KINDS))
    .map(([name]) => name);
  const files = clientFilesWith(
    String.raw`\b(FindingKind|${lists.join('|')})\b`,
    `'(${kinds.filter((kind) => !AMBIGUOUS.includes(kind)).join('|')})'`,
    String.raw`\bkind [!=]== '(${kinds.join('|')})'`,
  );
  assert.deepEqual(files, [FALLBACK]);
});

test('no client compares running with desired tasks', () => {
  const running = String.raw`\b(running|RunningTasks|[uU]pToDate|done|up)(\.length)?\b`;
  const desired = String.raw`\b([dD]esired|DesiredTasks|[rR]eplicas|wanted|total)\b`;
  const compared = String.raw`( \?\? \d\))? ([<>]=?|[!=]==) [\w.?(, ]*`;
  assert.deepEqual(clientFilesWith(running + compared + desired, desired + compared + running), [
    FALLBACK,
  ]);
  // This list only prints the number.
  assert.deepEqual(clientFilesWith('RunningTasks'), ['swarmctl/commands/service/list.ts']);
});
