import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selfCheckWarnings } from '../../../../../manager/model/specs/self-check.ts';
import { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { AlertWorld } from '../alerts/alert-world.ts';

test('only a health check that has its own replicated service as a host gets a warning', async (t) => {
  const { store } = await AlertWorld.start(t);
  const warns = (command: string, replicas = 2, hostname = ''): boolean => {
    const container = { hostname, healthcheck: { test: ['CMD-SHELL', command] } };
    const spec = ServiceSpec.fromPartial({
      annotations: { name: 'shop_db' },
      mode: { $case: 'replicated', replicated: { replicas } },
      task: {
        runtime: { $case: 'container', container },
        networks: [{ target: 'back', aliases: ['db'] }],
      },
    });
    return store.view((tx) => selfCheckWarnings(tx, spec)).length > 0;
  };
  for (const command of [
    'wget -qO- http://db/',
    'curl -f db.back:80/up || exit 1',
    'wget -qO- shop_db/up >/dev/null',
    'pg_isready -h db',
    'probe --host=DB',
    'nc -z db 5432',
    'psql postgres://me:pw@db/app',
    `node -e "fetch('http://db:3000/')"`,
  ])
    assert.ok(warns(command), command);
  for (const command of [
    'pg_isready -U db -d db',
    'pgrep db',
    'db ping',
    'curl http://localhost/db',
    'curl http://db.example.com/',
    'psql postgres://db:1@localhost/db',
  ])
    assert.ok(!warns(command), command);
  assert.deepEqual([warns('curl db', 1), warns('curl db', 2, 'db')], [false, false]);
});
