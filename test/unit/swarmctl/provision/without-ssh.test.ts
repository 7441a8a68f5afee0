import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeEngine } from '../fake-engine.ts';
import { run } from '../run.ts';
import { node, swarm } from '../swarm-fixture.ts';

test('on a local socket, a command that needs SSH says so, and blames no manager', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  engine.serve({ 'GET /nodes': { json: [node('n1', 'worker-2')] }, 'GET /swarm': { json: swarm } });
  for (const verb of ['remove', 'reboot']) {
    const { code, stderr } = await run(engine, ['cluster', verb, 'worker-2']);
    assert.equal(code, 1, stderr);
    assert.match(stderr, /works over SSH.*\n.*-H ssh:\/\/USER@MANAGER.*swarmctl node rm/);
    assert.doesNotMatch(stderr, /no running manager/);
  }
});
