import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';

test('`backup recover` exits with 0 only if all services and their routes serve', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const resume = (states: string[], findings: object[], timeout: string) => {
    const Services = states.map((State) => ({ Name: 'db', State, Message: `is ${State}` }));
    engine.serve({
      'GET /swarm/recovery': { json: { Restores: [], Services } },
      'GET /findings': { json: { findings } },
    });
    return run(engine, ['backup', 'recover', '--resume', '--timeout', timeout]);
  };
  assert.equal((await resume(['done'], [], '0')).code, 0);
  const blocked = await resume(['done', 'blocked', 'failing'], [], '0');
  assert.match(blocked.stderr, /not complete:\n {2}- service db: is blocked\n.*--resume/s);
  const finding = { object: { name: 'web' }, serving: false, summary: 'no entry node' };
  const unrouted = await resume(['done'], [finding], '1ms');
  assert.match(unrouted.stderr, /service web: no entry node/);
  assert.deepEqual([blocked.code, unrouted.code], [1, 1]);
});

test('`backup recover` names the volumes that are not restored, and exits with 0 only if that is accepted', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const resume = async (Accepted: boolean, ...flags: string[]) => {
    const Unrestored = [
      { Name: 'logs', Reason: 'it has no backup', Services: ['agent'], Accepted },
    ];
    engine.serve({
      'GET /swarm/recovery': { json: { Restores: [], Services: [], Unrestored } },
      'GET /findings': { json: { findings: [] } },
    });
    const { code, stdout, stderr } = await run(engine, ['backup', 'recover', '--resume', ...flags]);
    assert.match(stdout + stderr, /WITHOUT the data.*\n {2}- logs \(agent\): it has no backup/);
    return code;
  };
  assert.deepEqual(
    [await resume(false, '--yes'), await resume(false, '--accept-data-loss'), await resume(true)],
    [1, 0, 0],
  );
});
