import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Copy, Driver } from './driver.ts';
import { Oracle } from './oracle.ts';
import { ScenarioRun } from './scenario-run.ts';
import { DB, SIDECAR } from './workloads.ts';

const volume = 'app_vol';
const copy = (host: string, length: number, origin = 'a'): Copy => ({
  host,
  volume,
  origin,
  length,
});

/** Each write is a task's name and the copy afterwards. */
function after(...writes: (readonly [string, Copy])[]): Oracle {
  const oracle = new Oracle();
  const file = { services: [DB, SIDECAR], version: 1, order: 'start-first' as const };
  oracle.onRequest({ kind: 'deploy', file, prune: false });
  for (const [id, found] of [['app_db.1.a', copy('n1', 1)] as const, ...writes]) {
    const [service = '', slot] = id.split('.');
    oracle.begin()({ ...found, by: { id, service, slot: Number(slot) }, isWrite: true });
  }
  return oracle;
}

test('a pinned task must find all writes, and only an added slot may start empty', () => {
  const verdict = (id: string, found: Copy) =>
    after(['app_db.1.a', copy('n1', 2)], [id, found]).violation?.check;
  assert.equal(verdict('app_db.1.b', copy('n2', 3)), undefined);
  assert.equal(verdict('app_db.1.b', copy('n2', 2)), 'lost write');
  assert.equal(verdict('app_pg.1.b', copy('n2', 1, 'b')), 'lost write');
  assert.equal(verdict('app_db.2.b', copy('n2', 1, 'b')), undefined);
  assert.equal(verdict('app_db.2.b', copy('n2', 2)), 'lost write');
});

test('writers may overlap only if one file lists both', () => {
  const verdict = (id: string) =>
    after([id, copy('n1', 2)], ['app_db.1.a', copy('n1', 3)]).violation?.check;
  assert.equal(verdict('app_sidecar.1.b'), undefined);
  assert.equal(verdict('app_pg.1.b'), 'two writers');
  assert.equal(verdict('app_db.1.b'), 'two writers');
});

test('the current copy may go by name, but not by prune', async () => {
  const verdict = async (kind: 'prune' | 'remove-volume', host: string) => {
    const oracle = after(['app_db.1.b', copy('n2', 2)]);
    const operation = kind === 'prune' ? { kind, host } : { kind, host, volume };
    oracle.onAccepted(operation, [copy('n1', 1), copy('n2', 2)]);
    await oracle.checkDisks(async () => [copy('n1', 1)]);
    return oracle.violation?.check;
  };
  assert.equal(await verdict('remove-volume', 'n2'), undefined);
  assert.equal(await verdict('remove-volume', 'n1'), 'deleted');
  assert.equal(await verdict('prune', 'n2'), 'deleted');
});

const CHOOSE = 'choose a copy with "swarmctl volume adopt NODE/app_vol"';

test('a user chooses only among copies with different data', () => {
  const response = (other: Copy) => after().responseTo(CHOOSE, [volume], [other, copy('n1', 1)]);
  assert.equal(response(copy('n2', 1)), undefined);
  assert.deepEqual(response(copy('n2', 1, 'b')), { kind: 'adopt', volume, host: 'n1' });
});

test('a cluster that runs nothing fails', async () => {
  const driver: Driver = {
    perform: async () => undefined,
    pass: async () => undefined,
    copies: async () => [copy('n1', 1), copy('n2', 1, 'b')],
    services: async () => [{ name: DB.name, replicas: 1, reasons: CHOOSE }],
  };
  const run = new ScenarioRun({ driver, oracle: new Oracle(), log: () => undefined });
  await assert.rejects(run.run([]), /stuck: app_db does not run/);
});

test('a pinned task may change to a promoted copy, but not back, nor after going on without it', async () => {
  const promoted = ['app_db.1.b', copy('n2', 1, 'a#1')] as const;
  assert.equal(after(promoted).violation, undefined);
  assert.equal(after(promoted, ['app_db.1.c', copy('n1', 2)]).violation?.check, 'lost write');
  const oracle = after();
  await oracle.checkDisks(async () => [copy('n1', 1), promoted[1]]);
  const by = { id: 'app_db.1.a', service: 'app_db', slot: 1 };
  for (const found of [copy('n1', 2), promoted[1]]) oracle.begin()({ ...found, by, isWrite: true });
  assert.equal(oracle.violation?.check, 'lost write');
});
