import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Finding } from '../../../common/api/health/findings.ts';
import { diagnosisLines } from '../../../swarmctl/output/objects/findings.ts';

const object = { type: 'service', id: 's', name: 'web' } as const;

test('a healthy object says so', () => {
  const diagnosis = { object, status: '1/1 tasks running', findings: [], omitted: 0 };
  assert.deepEqual(diagnosisLines(diagnosis, 0), ['service web is healthy: 1/1 tasks running']);
});

test("a container's output cannot forge a line", () => {
  const finding: Finding = {
    kind: 'unhealthy',
    severity: 'error',
    object,
    since: '2026-01-01T00:00:00.123Z',
    summary: 'web.1 failed the health check',
    details: ['one\nERROR: two'],
    advice: 'Fix it.',
    task: { id: 't', name: 'web.1' },
    logs: ['a\tb\r\x1b[2J'],
  };
  const diagnosis = { object, status: '0/1 tasks running', findings: [finding], omitted: 0 };
  assert.deepEqual(diagnosisLines(diagnosis, Date.parse('2026-01-01T00:03:01Z')), [
    'service web: 0/1 tasks running',
    '',
    'ERROR: web.1 failed the health check',
    '  - one\\u000aERROR: two',
    '  Since: 2026-01-01T00:00:00Z (3 minutes ago)',
    '  Logs:  task t (web.1)',
    '    | a  b\\u000d\\u001b[2J',
    '  Next:  Fix it.',
  ]);
});
