import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';

test("the daemon's error code is printed on its own line", async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const stderrOf = async (code: unknown, ...args: string[]) => {
    const route = { status: 404, json: { message: 'secret x not found', code } };
    const line = { errorDetail: { message: 'secret x not found' }, code };
    engine.serve({
      'GET /secrets/x': route,
      'DELETE /secrets/x': route,
      'POST /images/create': { json: line },
    });
    return (await run(engine, args)).stderr;
  };
  const message = 'Error response from daemon: secret x not found\n';
  for (const command of ['secret rm x', 'secret inspect x', 'pull x']) {
    const args = command.split(' ');
    assert.equal(await stderrOf('SWM_NOT_FOUND', ...args), `${message}Error code: SWM_NOT_FOUND\n`);
    for (const other of [undefined, 404, 'SWM_\x1b[2J']) {
      assert.equal(await stderrOf(other, ...args), message);
    }
  }
});
