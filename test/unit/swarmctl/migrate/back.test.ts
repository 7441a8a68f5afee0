import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { backLines, planBack } from '../../../../swarmctl/cluster/migrate/back/plan.ts';
import { PREPARE, SWAP } from '../../../../swarmctl/cluster/migrate/back/scripts.ts';
import { LABELS } from '../../../../swarmctl/cluster/migrate/model.ts';
import { stopMark, stoppedSpec } from '../../../../swarmctl/cluster/migrate/plan/stopping.ts';
import { engines, mount, plan, service, swarms, task, volume } from './swarms.ts';

const DB = service('shop_db', [mount('data')]);
const LIVE = {
  services: [DB],
  tasks: [task('shop_db', 'old-2')],
  engines: engines([volume('data')]),
};
const { batch = assert.fail() } = plan(LIVE);
const OFF = {
  ...service('shop_db', [], stoppedSpec(batch.writers[0]!.workload)),
  PreviousSpec: DB.Spec,
};
const STOPPED = { ...LIVE, services: [OFF], tasks: [] };

function copy(Users: string[], fields = {}) {
  const Labels = { ...batch.copies[0]?.labels, [LABELS.writers]: stopMark(OFF) };
  return { ...volume('data', { Labels, Status: { Users } }), nodeId: 'id-new-2', ...fields };
}
const SERVING = { services: [DB], volumes: [copy(['shop_db.1'])] };
const back = (...[source, target, choices]: Parameters<typeof swarms>) =>
  backLines(planBack(...swarms(source, { records: batch.records, ...target }, choices))).join('\n');

test('only a copy that has served goes back', () => {
  assert.match(
    back(STOPPED, SERVING),
    /copy volume new-2\/data to old-2\/data.*remove volume.*start shop_db/s,
  );
  assert.match(back(STOPPED, { ...SERVING, services: [] }), /copy volume/);
  const emptyOf040 = copy([], { Labels: { [LABELS.origin]: 'old/id-old-2/data' } });
  for (const volumes of [[], [copy([])], [emptyOf040]]) {
    assert.doesNotMatch(back(STOPPED, { volumes }), /copy volume|BLOCKED/);
    assert.match(back(STOPPED, { volumes }), /start shop_db/);
  }
});

test('a move is followed, and a restore under another name is left alone', () => {
  const volumes = [
    copy([], { Status: { Users: [], State: 'stale' } }),
    copy(['shop_db.1'], { nodeId: 'id-new-1' }),
    copy(['x.1'], { Name: 'staging' }),
  ];
  assert.deepEqual(back(STOPPED, { services: [DB], volumes }).match(/(copy|remove) volume \S+/g), [
    'copy volume new-1/data',
    'remove volume new-1/data',
  ]);
});

test('if the source has run again, a user decides', () => {
  assert.match(back(LIVE, SERVING), /BLOCKED: both sides have written/);
  const later = (fields: object) => ({
    ...STOPPED,
    services: [{ ...OFF, Version: { Index: 9 }, ...fields }],
  });
  assert.doesNotMatch(back(later({}), SERVING), /BLOCKED/);
  const rescaled = later({ PreviousSpec: { ...OFF.Spec, Mode: DB.Spec.Mode } });
  assert.match(back(rescaled, SERVING), /BLOCKED: .*--use-existing data/);
  assert.match(back(rescaled, SERVING, { useExisting: ['data'] }), /copy volume/);
});

test('data that no copy brings back, or that others use, blocks the way back', () => {
  const here = (...services: (typeof DB)[]) => back(STOPPED, { ...SERVING, services });
  assert.match(
    here(service('shop_db', [mount('data2')])),
    /BLOCKED: .*did not come from the source/,
  );
  assert.match(
    here(service('shop_db', [mount('/srv/a', 'bind')])),
    /BLOCKED: .*writes to a host path/,
  );
  assert.match(here(DB, service('report', [mount('data')])), /BLOCKED: service report also mounts/);
});

test('the scripts swap a directory or a file in place, and keep every old file', (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'swap-'));
  t.after(() => rmSync(parent, { recursive: true }));
  const run = ([shell = '', ...args]: readonly string[], name: string) =>
    `${execFileSync(shell, [...args, join(parent, name), parent, name, '.old'])}`.trim();
  const data = join(parent, 'my $data');
  const names = ['*', '-rf', '..two', '.one', 'a b'];
  mkdirSync(data);
  for (const name of names) writeFileSync(join(data, name), 'old');
  symlinkSync('/nowhere', join(data, 'link'));
  writeFileSync(join(parent, 'file'), 'old');
  for (const name of ['my $data', 'file']) {
    const { ino } = statSync(join(parent, name));
    const incoming = run(PREPARE, name);
    assert.throws(() => run(SWAP, name), 'nothing is staged');
    mkdirSync(incoming);
    writeFileSync(join(incoming, 'file'), 'new');
    assert.equal(run(SWAP, name), `${name}.old`);
    assert.equal(statSync(join(parent, name)).ino, ino);
  }
  assert.deepEqual(readdirSync(data), ['file']);
  assert.deepEqual(readdirSync(`${data}.old`).sort(), [...names, 'link']);
  assert.deepEqual(
    ['file', 'file.old'].map((name) => readFileSync(join(parent, name), 'utf8')),
    ['new', 'old'],
  );
});

test('a writer that a user scaled down starts on the node with its data', () => {
  const idle = service('shop_db', [mount('data')], { Mode: { Replicated: { Replicas: 0 } } });
  const choices = { useExisting: ['data'], volume: ['old-2/data'] };
  const { writers } = planBack(
    ...swarms({ ...STOPPED, services: [idle] }, { ...SERVING, records: batch.records }, choices),
  );
  assert.match(writers[0]?.wayBack.command ?? '', /--replicas 1 .*node.id==id-old-2/);
});

test('a cluster that did not get the service does not start it at the source', () => {
  const services = [service('shop_db', [], stoppedSpec(batch.writers[0]!.workload, 'prod'))];
  assert.match(
    back({ ...STOPPED, services }, { records: new Map() }),
    /BLOCKED: .*another cluster, prod/,
  );
});

test("a removed stack's other volumes need a decision", () => {
  const volumes = [
    ...SERVING.volumes,
    copy(['shop_db.1'], { Name: 'data17', Labels: DB.Spec.Labels }),
  ];
  assert.match(back(STOPPED, { volumes }), /BLOCKED: .*--skip-data data17/);
  assert.doesNotMatch(back(STOPPED, { volumes }, { skipData: ['data17'] }), /BLOCKED/);
});

test("a copy that the project's files have replaced does not go back over them", () => {
  const Configs = [{ File: { Name: '/data/app.ini', UID: '0', GID: '0', Mode: 0o444 } }];
  const services = [service('shop_db', [], {}, { ContainerSpec: { Image: 'app', Configs } })];
  const text = back(STOPPED, { ...SERVING, services });
  assert.doesNotMatch(text, /copy volume|BLOCKED/);
  assert.match(text, /if the source has its files/);
});
