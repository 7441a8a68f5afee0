import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { UsageMessage } from '../../../common/api/dashboard.ts';
import type { Finding } from '../../../common/api/health/findings.ts';
import { elide } from '../../../common/base/text.ts';
import { fieldLines } from '../../../common/stacks/plan-changes.ts';
import { fieldChanges } from '../../../common/stacks/spec-changes.ts';
import { backupSeries } from '../../../dashboard/state/backups.ts';
import { chartPaths } from '../../../dashboard/state/chart-path.ts';
import { relativeTime } from '../../../dashboard/state/format.ts';
import { lookUp, refOf } from '../../../dashboard/state/names.ts';
import { filterRows, pageOf } from '../../../dashboard/state/paging.ts';
import { href, parseRoute } from '../../../dashboard/state/route.ts';
import { serviceStatus, stackStatus, taskStatus } from '../../../dashboard/state/status.ts';
import { Swarm } from '../../../dashboard/state/swarm.ts';
import { HISTORY_MS } from '../../../dashboard/state/usage.ts';
import { nodeRow, serviceRow, taskRow, upsert } from './rows.ts';

const ids = (rows: readonly { id: string }[]) => rows.map(({ id }) => id);

function usage(
  nodeId: string,
  at: number,
  cpu?: number,
  tasks: UsageMessage['tasks'] = {},
): UsageMessage {
  return {
    type: 'usage',
    nodeId,
    at,
    tasks,
    node: { cpu, memoryBytes: 10, diskUsedBytes: 0, diskSizeBytes: 1 },
  };
}

test('sorted and grouped views follow changes', () => {
  const swarm = new Swarm();
  const { tasks } = swarm.tables;
  swarm.apply(upsert('tasks', taskRow('t10'), taskRow('t2')));
  assert.deepEqual(ids(tasks.sorted()), ['t2', 't10']);
  assert.equal(tasks.where('nodeId', 'a').length, 2);
  swarm.apply({
    type: 'rows',
    table: 'tasks',
    rows: { t10: null, t2: taskRow('t2', { nodeId: 'b' }) },
  });
  assert.deepEqual(ids(tasks.sorted()), ['t2']);
  assert.deepEqual(tasks.where('nodeId', 'a'), []);
});

test('rows stay through an outage, until a complete snapshot lacks them', () => {
  const swarm = new Swarm();
  swarm.apply(upsert('services', serviceRow('kept'), serviceRow('removed')));
  swarm.disconnected('lost');
  swarm.connected();
  swarm.apply(upsert('services', serviceRow('short-lived')));
  swarm.disconnected('lost again');
  swarm.connected();
  swarm.apply(upsert('services', serviceRow('kept')));
  assert.deepEqual([swarm.tables.services.size, swarm.outage], [3, 'lost again']);
  swarm.apply({ type: 'synced' });
  assert.deepEqual([ids(swarm.tables.services.values()), swarm.outage], [['kept'], undefined]);
});

test('total usage has one point per round, without nodes that failed or left', () => {
  const swarm = new Swarm();
  const cpu = () => swarm.usage.total.cpu.map(({ atMs, value }) => [atMs, value]);
  for (const message of [usage('a', 0), usage('a', 1, 1), usage('b', 1, 2), usage('c', 1, 4)])
    swarm.apply(message);
  swarm.apply({ type: 'usage', nodeId: 'b', at: 2, error: 'timeout', tasks: {} });
  swarm.apply({ type: 'rows', table: 'nodes', rows: { c: null } });
  swarm.apply(usage('a', 3, 1));
  assert.deepEqual(cpu(), [
    [1, 7],
    [2, 5],
    [3, 1],
  ]);
  swarm.apply(usage('a', HISTORY_MS + 4, 2));
  assert.deepEqual(cpu(), [[HISTORY_MS + 4, 2]]);
});

test("a service's usage excludes ended tasks, and those of the previously watched one", () => {
  const swarm = new Swarm();
  swarm.apply(upsert('tasks', taskRow('w'), taskRow('d', { serviceId: 'db' })));
  swarm.usage.watchService('web');
  swarm.apply(usage('a', 1, 0, { w: { memoryBytes: 5 } }));
  swarm.usage.watchService('db');
  swarm.apply(usage('b', 2, 0, { d: { memoryBytes: 7 } }));
  assert.deepEqual(swarm.usage.service.memory, [{ atMs: 2, value: 7 }]);
  swarm.apply(
    upsert(
      'tasks',
      taskRow('d', { serviceId: 'db', state: 'failed' }),
      taskRow('e', { serviceId: 'db' }),
    ),
  );
  swarm.apply(usage('a', 3, 0, { e: { memoryBytes: 4 } }));
  assert.equal(swarm.usage.service.memory.at(-1)?.value, 4);
});

test('a crash loop and a lost node override what the tasks report', () => {
  const object = { type: 'service', id: 'web', name: 'web' } as const;
  const finding: Finding = {
    kind: 'crash-loop',
    severity: 'error',
    object,
    summary: '',
    details: [],
    advice: '',
  };
  assert.equal(
    serviceStatus(serviceRow('web'), { verdict: 'healthy', findings: [] }).label,
    'healthy',
  );
  assert.equal(
    serviceStatus(serviceRow('web'), { verdict: 'unknown', findings: [] }).label,
    'unknown',
  );
  assert.deepEqual(serviceStatus(serviceRow('web'), { verdict: 'failing', findings: [finding] }), {
    tone: 'bad',
    label: 'crash loop',
  });
  const down = nodeRow('a', { state: 'down' });
  assert.equal(taskStatus(taskRow('t', { state: 'ready' }), nodeRow('a')).tone, 'busy');
  assert.equal(taskStatus(taskRow('t'), down).label, 'unknown');
  assert.equal(taskStatus(taskRow('t', { state: 'failed' }), down).label, 'failed');
});

test("a stack's status is its verdict, unless a rollout of a healthy stack says more", () => {
  const swarm = new Swarm();
  const parts = [{ object: { type: 'stack', id: 'x', name: 'shop' }, verdict: 'failing' }] as const;
  const object = { type: 'swarm', id: '', name: '' } as const;
  swarm.apply({
    type: 'findings',
    diagnosis: { object, status: '', findings: [], omitted: 0, parts },
  });
  const statuses = [
    stackStatus({ State: 'deployed' }, swarm.stackVerdict('shop')),
    stackStatus({ State: 'deploying' }, swarm.stackVerdict('shop')),
    stackStatus({ State: 'deployed' }, 'changing'),
    stackStatus({ State: 'unmanaged' }, swarm.stackVerdict('blog')),
    stackStatus({ State: 'deploying' }, 'changing'),
  ];
  assert.deepEqual(
    statuses.map(({ tone, label }) => `${tone} ${label}`),
    ['bad failing', 'bad failing', 'busy changing', 'ok healthy', 'busy deploying'],
  );
});

test('a link has the name, unless that would find another object', () => {
  const swarm = new Swarm();
  const { nodes } = swarm.tables;
  const names = { '0123456789abcdef': 'web', b: 'twin', c: 'twin', d: 'b' };
  swarm.apply(upsert('nodes', ...Object.entries(names).map(([id, name]) => nodeRow(id, { name }))));
  assert.deepEqual(
    Object.keys(names).map((id) => refOf(nodes, id)),
    ['web', 'b', 'c', 'd'],
  );
  for (const ref of ['web', 'WEB', '0123456789abcdef', '0123456789ab'])
    assert.deepEqual(ids(lookUp(nodes, ref)), ['0123456789abcdef']);
  assert.deepEqual(ids(lookUp(nodes, 'twin')), ['b', 'c']);
  assert.deepEqual([...lookUp(nodes, '01'), ...lookUp(nodes, '')], []);
});

test("a service's memory is the sum over the nodes", () => {
  const swarm = new Swarm();
  for (const node of ['a', 'b']) swarm.apply({ ...usage(node, 1), memory: { web: 5 } });
  assert.deepEqual([swarm.usage.memoryOf('web'), swarm.usage.memoryOf('db')], [10, undefined]);
});

test("the next backup follows the policy's time zone, and failing ones come first", () => {
  const Backup = { Target: 'nas', Schedule: '0 3 * * *', Timezone: 'Europe/Berlin', Keep: '' };
  const volume = { Group: [], Assigned: [] };
  const protections = [
    { ...volume, Volume: 'db', Backup },
    { ...volume, Volume: 'files', Backup: { ...Backup, Schedule: '', Error: 'access denied' } },
  ];
  const series = backupSeries([], protections, Date.parse('2026-07-01T12:00:00Z'));
  assert.deepEqual(
    series.map(({ volume, status, nextAt }) => [volume, status.label, nextAt]),
    [
      ['files', 'failing', undefined],
      ['db', 'no backup yet', '2026-07-02T01:00:00.000Z'],
    ],
  );
});

test('a spec diff lists changed fields, and hides environment values', () => {
  const spec = (Image: string, Env: string[], Args?: string[]) => ({
    Name: 'web',
    TaskTemplate: { ContainerSpec: { Image, Env, Args } },
  });
  const fields = fieldChanges(
    spec('app:1', ['A=1', 'B=x']),
    spec('app:2', ['B=y', 'A=1'], ['a b']),
  );
  assert.deepEqual(
    fieldLines(fields).map(({ key, text }) => `${key}: ${text}`),
    ['image: app:1 → app:2', 'environment: ~ B', "command: 'a b'"],
  );
  assert.doesNotMatch(JSON.stringify(fields), /B=/);
});

test('total CPU does not dip when a sample has no rate', () => {
  const swarm = new Swarm();
  for (const message of [usage('a', 1, 1), usage('b', 1, 2), usage('a', 2, 1), usage('b', 2)])
    swarm.apply(message);
  assert.deepEqual(swarm.usage.total.cpu.at(-1), { atMs: 2, value: 3 });
});

test('a filter needs every word, and a page beyond the end is the last', () => {
  const rows = ['Shop web', 'shop db', 'blog web'];
  assert.deepEqual(filterRows(rows, ' WEB shop', String), ['Shop web']);
  assert.deepEqual(pageOf(rows, 5, 2), { rows: ['blog web'], index: 1, count: 2 });
  assert.deepEqual(pageOf([], 3), { rows: [], index: 0, count: 1 });
});

test('routes carry any name, and a malformed one does not throw', () => {
  assert.deepEqual(parseRoute(href('stacks', 'a/b #%', 'logs')), {
    section: 'stacks',
    id: 'a/b #%',
    tab: 'logs',
  });
  assert.equal(parseRoute('#/nodes/%').id, '%');
  assert.equal(parseRoute('').section, '');
});

test('charts of no, one and several samples', () => {
  assert.equal(chartPaths([], 1).line, '');
  assert.equal(chartPaths([{ atMs: 5, value: 0 }], 1).line, 'M0,60.0H300');
  const points = [
    { atMs: 0, value: 0 },
    { atMs: 1, value: 5 },
    { atMs: 3, value: 0 },
  ];
  assert.equal(chartPaths(points, 10).line, 'M0.0,60.0L100.0,30.0L300.0,60.0');
});

test('times and long names', () => {
  const times = [2000, -59_000, -3_600_000, 120_000].map((at) => relativeTime(at, 0));
  assert.deepEqual(times, ['just now', '59 s ago', '1 h ago', 'in 2 min']);
  assert.equal(elide('production_web.12', 9), 'prod…b.12');
});
