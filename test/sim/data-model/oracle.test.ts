import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Copy, copyOf, type Driver } from './driver.ts';
import { Oracle } from './oracle.ts';
import { ScenarioRun } from './scenario-run.ts';
import { DB, SIDECAR, WEB } from './workloads.ts';

const volume = 'app_vol';
const copy = (host: string, length: number, origin = 'a'): Copy =>
  copyOf(
    'volume',
    host,
    volume,
    Array.from({ length }, (_, index) => (index === 0 ? origin : `${origin}${index}`)),
  );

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

test('many writers may overlap, but only on the one copy', () => {
  const verdict = (id: string, found: Copy) => {
    const oracle = new Oracle();
    const file = { services: [WEB], version: 1, order: 'stop-first' as const };
    oracle.onRequest({ kind: 'deploy', file, prune: false });
    const writes = [
      ['app_web.1.a', copy('n1', 1)],
      [id, found],
      ['app_web.1.a', copy('n1', 3)],
    ] as const;
    for (const [writer, log] of writes) {
      const by = { id: writer, service: WEB.name, slot: Number(writer.split('.')[1]) };
      oracle.begin()({ ...log, volume: 'app_media', by, isWrite: true });
    }
    return oracle.violation?.check;
  };
  assert.equal(verdict('app_web.1.b', copy('n1', 2)), undefined);
  assert.equal(verdict('app_web.2.b', copy('n1', 2)), undefined);
  assert.equal(verdict('app_web.2.b', copy('n2', 1, 'b')), 'lost write');
  assert.equal(verdict('app_web.2.b', copy('n2', 1)), 'lost write');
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

const standby = (length: number, origin = 'a'): Copy => ({
  ...copy('n2', length, origin),
  kind: 'standby',
});
const kept = (length: number, origin = 'a'): Copy => ({
  ...copy('n2', length, origin),
  volume: `${volume}.replaced-1`,
});
const EMPTY = { kind: 'empty', host: 'n1', volume } as const;

/** The home had 12 writes and its standby copy 10 when it was emptied. */
async function emptied(): Promise<Oracle> {
  const oracle = after(['app_db.1.a', copy('n1', 12)]);
  const disks = [copy('n1', 12), standby(10)];
  await oracle.checkDisks(async () => disks);
  oracle.onRequest(EMPTY, disks);
  await oracle.checkDisks(async () => [copy('n1', 0), standby(10)], 1_000);
  return oracle;
}

async function verdictOn(oracle: Oracle, ...disks: Copy[]) {
  await oracle.checkDisks(async () => disks);
  return oracle.violation?.check;
}

test('the standby copy of an emptied home must be kept, unless a running task has refilled half of it', async () => {
  const home = copy('n1', 5, 'b');
  assert.equal(await verdictOn(await emptied(), home, standby(4, 'b')), 'last copy');
  assert.equal(await verdictOn(await emptied(), home, standby(4, 'b'), kept(10)), undefined);
  assert.equal(await verdictOn(await emptied(), home, standby(5, 'b')), undefined);
  const restarted = await emptied();
  const by = { id: 'app_db.1.b', service: 'app_db', slot: 1 };
  restarted.begin()({ ...copy('n1', 1, 'b'), by, isWrite: true });
  assert.equal(await verdictOn(restarted, home, standby(5, 'b')), 'last copy');
});

test('after a second emptying, the first full copy must stay', async () => {
  const verdict = async (...remaining: Copy[]) => {
    const oracle = await emptied();
    await verdictOn(oracle, copy('n1', 2, 'b'), standby(2, 'b'), kept(10));
    const disks = [copy('n1', 9, 'b'), standby(9, 'b'), kept(10)];
    await verdictOn(oracle, ...disks);
    oracle.onRequest(EMPTY, disks);
    return verdictOn(oracle, copy('n1', 1, 'c'), standby(1, 'c'), ...remaining);
  };
  assert.equal(await verdict(kept(10)), undefined);
  assert.equal(await verdict(kept(9, 'b')), 'kept copy');
  assert.equal(await verdict(), 'last copy');
});

test('a task may open a rewound home only if no snapshot is ahead, or a user has adopted it', () => {
  const verdict = (snapshot: number, adopts = false) => {
    const oracle = after(['app_db.1.a', copy('n1', 12)]);
    const disks = [copy('n1', 5), standby(snapshot)];
    oracle.onAccepted({ kind: 'rewind', host: 'n1' }, [copy('n1', 12), standby(snapshot)], disks);
    if (adopts) oracle.onAccepted({ kind: 'adopt', host: 'n1', volume }, disks);
    const by = { id: 'app_db.1.b', service: 'app_db', slot: 1 };
    oracle.begin()({ ...copy('n1', 6), by, isWrite: true });
    return oracle.violation?.check;
  };
  assert.equal(verdict(5), undefined);
  assert.equal(verdict(6), 'lost write');
  assert.equal(verdict(6, true), undefined);
});

test('a user answers a home that is behind with the newer copy, but only after a rewind', () => {
  const message = `volume ${volume} is behind: run "swarmctl volume promote ${volume}", or "swarmctl volume adopt n1/${volume}"`;
  const oracle = after(['app_db.1.a', copy('n1', 12)]);
  const disks = [copy('n1', 5), standby(10)];
  assert.equal(oracle.responseTo(message, [volume], disks), undefined);
  oracle.onAccepted({ kind: 'rewind', host: 'n1' }, [copy('n1', 12), standby(10)], disks);
  assert.deepEqual(oracle.responseTo(message, [volume], disks), { kind: 'promote', volume });
});

test('a one-off job may overlap with its service only with another command, and if that was not stopped', () => {
  const verdict = (command: 'own' | 'other', isStopped: boolean) => {
    const oracle = after();
    if (isStopped) oracle.onAccepted({ kind: 'stop', service: DB.name }, []);
    oracle.onRequest({ kind: 'run', service: DB.name, command, job: 1 });
    const task = { id: 'app_db.1.b', service: DB.name, slot: 1 };
    const job = { ...task, id: 'job', job: 1 };
    for (const [index, by] of [job, task, job].entries())
      oracle.begin()({ ...copy('n1', index + 2), by, isWrite: true });
    return oracle.violation?.check;
  };
  assert.equal(verdict('other', false), undefined);
  assert.equal(verdict('other', true), 'two writers');
  assert.equal(verdict('own', false), 'two writers');
});

test('a write during a look at the disks is not taken for a deletion', async () => {
  let length = 1;
  const oracle = after();
  const by = { id: 'app_db.1.a', service: 'app_db', slot: 1 };
  const driver: Driver = {
    perform: async () => undefined,
    pass: async () => {},
    services: async () => [],
    async copies() {
      const seen = copy('n1', length);
      oracle.begin()({ ...copy('n1', ++length), by, isWrite: true });
      return [seen];
    },
  };
  await new ScenarioRun({ driver, oracle, log: () => {} }).run([]);
  assert.equal(oracle.violation, undefined);
});
