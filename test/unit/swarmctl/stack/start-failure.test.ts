import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeEngine } from '../fake-engine.ts';
import { serviceOutcome } from '../outcome-fixture.ts';
import { run } from '../run.ts';

test('a start that the managers call failed is not reported as a timeout', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const status = { State: 'updating', Message: 'no suitable node', UpToDate: 0, Desired: 1 };
  const Services = [{ ID: 'web', Key: 'web', Name: 'shop_web', DependsOn: [], ...status }];
  engine.serve({
    'GET /stacks/shop': { json: { Name: 'shop', Services } },
    'GET /stacks/shop/services': { json: Services },
    'POST /services/web/start': { json: {} },
    'GET /outcome': { json: { services: [serviceOutcome('web', { state: 'failed' })] } },
  });
  const { code, stderr } = await run(engine, ['stack', 'start', '-p', 'shop']);
  assert.equal(code, 1);
  assert.match(stderr, /no suitable node/);
  assert.doesNotMatch(stderr, /timed out/);
});
