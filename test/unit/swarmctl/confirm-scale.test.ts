import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeEngine } from './fake-engine.ts';
import { FakeTerminal, run } from './run.ts';

const web = {
  ID: 'w',
  Version: { Index: 1 },
  Spec: {
    Name: 'web',
    Mode: { Replicated: { Replicas: 1 } },
    TaskTemplate: { ContainerSpec: { Mounts: [{ Type: 'volume', Source: 'up', Target: '/up' }] } },
  },
};

test('a person is asked before replicas get separate copies, and a script is not', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const scales = async (Warnings: string[], answer?: string) => {
    engine.serve({
      'GET /services/web': { json: web },
      'POST /services/w/plan': { json: { Warnings } },
      'POST /services/w/update': { json: {} },
    });
    const terminal = answer === undefined ? undefined : new FakeTerminal();
    terminal?.type(`${answer}\r`);
    await run(engine, ['service', 'scale', '-d', 'web=3'], { terminal });
    return engine.asked.some((request) => request.includes('/update'));
  };
  assert.equal(await scales(['separate copies'], 'n'), false);
  assert.equal(await scales(['separate copies'], 'y'), true);
  assert.equal(await scales([], 'n'), true);
  assert.equal(await scales(['separate copies']), true);
});
