import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';

test('cert renew waits for a new serial, or fails with the cause', async (t) => {
  const engine = await FakeEngine.start();
  t.after(() => engine.stop());
  const cases: [flags: string[], polls: object[], RegExp][] = [
    [
      [],
      [{ State: 'expired' }, { Serial: '2', NotAfter: 'then' }],
      /^0 a.test: renewed, valid until then/,
    ],
    [[], [{ State: 'failing', Message: 'NXDOMAIN' }], /^1 .*a.test: NXDOMAIN/],
    [[], [{ State: 'expired', Message: 'NXDOMAIN', RenewAt: '2200-01-01' }], /^1 .*NXDOMAIN/],
    [['--timeout', '1ns'], [], /^1 .*renewal continues/],
  ];
  for (const [flags, polls, expected] of cases) {
    const states = [{ State: 'failing' }, ...polls];
    engine.serve({
      'GET /certificates': () => ({
        json: [{ Host: 'a.test', Serial: '1', State: 'valid', ...states.shift() }],
      }),
      'GET /routes': { json: [] },
      'POST /certificates/a.test/renew': { status: 204 },
    });
    const { code, stdout, stderr } = await run(engine, ['cert', 'renew', ...flags, 'A.test']);
    assert.match(`${code} ${stdout}${stderr}`, expected);
  }
});
