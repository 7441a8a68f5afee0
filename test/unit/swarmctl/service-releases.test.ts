import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';
import { service } from './service-fixture.ts';

const PATH = `/services/${service.ID}`;
let engine: FakeEngine;

before(async () => {
  engine = await FakeEngine.start();
});
after(() => engine.stop());

test('an older daemon is not sent the flags that it lacks', async () => {
  for (const line of ['update --skip-response-check', 'rollback --release']) {
    engine.serve({ 'GET /info': { json: { Swarm: { NodeFeatureLevel: 4 } } } });
    const { code, stderr } = await run(engine, ['service', ...line.split(' '), 'web']);
    assert.equal(code, 1);
    assert.match(stderr, /does not support .* swarm-ts 0\.5\.0/);
  }
});

test('a rollback prints its plan, and each warning once', async () => {
  const Fields = [{ Path: 'Mode.Replicated.Replicas', From: '2', To: '1' }];
  const Changes = [{ Kind: 'service', Name: 'web', Action: 'update', Fields }];
  engine.serve({
    'GET /services/web': { json: service },
    [`POST ${PATH}/plan`]: { json: { Name: 'web', Changes, Warnings: ['planned'] } },
    [`POST ${PATH}/update`]: { json: { Warnings: ['planned', 'late'] } },
  });
  const { stdout, stderr } = await run(engine, ['service', 'update', '--rollback', '-d', 'web']);
  assert.equal(stdout, 'web\n');
  assert.match(stderr, /^Plan for service web:.*2 → 1.*\nWARNING: planned\nlate\n$/s);
});

test('a setting succeeds beside a held release, and a retry that pauses again fails', async () => {
  const held = (StartedAt: string) => ({
    json: {
      ...service,
      UpdateStatus: { State: 'paused', StartedAt },
      Releases: { Candidate: { Image: 'nginx:1', Phase: 'held' } },
    },
  });
  for (const [startedAt, code] of [
    ['first', 0],
    ['second', 1],
  ] as const) {
    engine.serve({
      'GET /services/web': held('first'),
      [`POST ${PATH}/update`]: { json: {} },
      [`GET ${PATH}`]: held(startedAt),
      'GET /findings': { json: { serving: true, findings: [] } },
      'GET /tasks': { json: [] },
      'GET /nodes': { json: [] },
    });
    const result = await run(engine, ['service', 'update', '--label-add', 'x=y', 'web']);
    assert.equal(result.code, code, result.stderr);
  }
});
