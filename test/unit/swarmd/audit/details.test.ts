import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceChanges } from '../../../../manager/model/specs/spec-changes.ts';
import { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { type Ending, outcomeOf } from '../../../../swarmd/api/audit/audited-request.ts';
import { maskedCommand } from '../../../../swarmd/api/audit/exec-command.ts';

test('an exec keeps its program, option names and paths', () => {
  const cases: [string[], string][] = [
    [['rm', '-rf', '/data/db'], 'rm -rf /data/db'],
    [['mysql', '-u', 'app', '-pcanary', '--password=canary'], 'mysql -u *** *** --password=***'],
    [['redis-cli', 'AUTH', 'canary'], 'redis-cli *** ***'],
    [['sh', '-c', 'echo canary'], 'sh -c ***'],
    [['tool', '--token', '/canary', '/Canary+1='], 'tool --token *** ***'],
    [['psql postgres://app:canary@db'], '***'],
    [['PASSWORD=canary', 'run'], '*** ***'],
  ];
  for (const [command, recorded] of cases) assert.equal(maskedCommand(command), recorded);
});

test('a service update names its fields, with values only for replicas and the image', () => {
  const spec = (replicas: number, image: string, env: string[] = [], forceUpdate = 0) =>
    ServiceSpec.fromPartial({
      mode: { $case: 'replicated', replicated: { replicas } },
      task: { forceUpdate, runtime: { $case: 'container', container: { image, env } } },
    });
  const pinned = (digit: string) => `web:1@sha256:${digit.repeat(64)}`;
  const before = spec(2, pinned('a'));
  assert.equal(serviceChanges(before, before), '');
  assert.equal(serviceChanges(before, spec(2, pinned('b'))), 'image web:1 (new digest)');
  assert.equal(
    serviceChanges(before, spec(5, 'web:2', ['A=canary'], 1)),
    'scale 2 → 5, image web:1 → web:2, restart, env',
  );
});

test('an outcome is unknown when the change may have been applied', () => {
  const cases: [Ending, string][] = [
    [{ body: {} }, 'unknown'],
    [{ status: 503, body: { code: 'SWM_LEADER_LOST' } }, 'unknown'],
    [{ status: 503, body: { code: 'SWM_NO_LEADER' } }, 'failed'],
    [{ status: 500, body: {}, closedBy: 'client' }, 'unknown'],
    [{ status: 200, body: {}, closedBy: 'client' }, 'ok'],
    [{ status: 200, body: {}, closedBy: 'client', isCutOff: true }, 'unknown'],
    [{ status: 200, body: {}, closedBy: 'daemon', isCutOff: true }, 'failed'],
  ];
  for (const [ending, outcome] of cases) assert.equal(outcomeOf(ending).Outcome, outcome);
});
