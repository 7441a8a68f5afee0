import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ContainerUsage, NodeReading } from '../../../common/api/health/usage.ts';
import { elide } from '../../../common/base/text.ts';
import { usageTable } from '../../../swarmctl/monitor/usage/layout.ts';
import type { Readings } from '../../../swarmctl/monitor/usage/readings.ts';
import { applyKey, renderScreen } from '../../../swarmctl/monitor/usage/render.ts';
import { nodeRows, serviceRows, sorted, taskRows } from '../../../swarmctl/monitor/usage/rows.ts';
import { VIEWS } from '../../../swarmctl/monitor/usage/views.ts';

const GIB = 2 ** 30;

/** Everything that is counted has come to `count`, at the time that the node gives. */
function counters(count: number, memoryBytes = GIB) {
  const network = { receivedBytes: count * 1e6, sentBytes: count * 2e6 };
  const disk = { readBytes: count * 3e6, writtenBytes: count * 4e6 };
  return { atSeconds: 0, cpuSeconds: count, memoryBytes, ...network, ...disk };
}

function container(name: string, count: number, memory = GIB): ContainerUsage {
  const [service = '', slot = ''] = name.split('.');
  const task = { id: `task-${name}`, slot, serviceId: `id-${service}`, service };
  const rest = { id: `container-${name}`, memoryLimitBytes: 0, processes: 1 };
  return { ...counters(count, memory), ...rest, name, ...(slot ? { task } : {}) };
}

function node(
  name: string,
  atSeconds: number,
  count: number,
  containers: ContainerUsage[],
): NodeReading {
  const sizes = { memorySizeBytes: 4 * GIB, diskUsedBytes: 1, diskSizeBytes: 4 };
  const usage = { ...counters(count), ...sizes, atSeconds, cpus: 2 };
  const timed = containers.map((one) => ({ ...one, atSeconds }));
  return { id: `id-${name}`, name, usage: { ...usage, containers: timed } };
}

const readings: Readings = {
  before: [
    node('one', 100, 10, [container('web.1', 5), container('box', 1)]),
    node('two', 7, 50, [container('web.2', 9)]),
  ],
  now: [
    node('one', 102, 13, [container('web.1', 6), container('box', 0.5), container('new.1', 3)]),
    node('two', 11, 52, [container('web.2', 11, 2 * GIB)]),
    { id: 'id-three', name: 'three', error: 'node three is not responding' },
  ],
};

test('rates are by the clock of each node', () => {
  const [one, two, three] = nodeRows(readings);
  const rates = { cpu: 1.5, received: 1.5e6, sent: 3e6, read: 4.5e6, written: 6e6 };
  assert.deepEqual(one?.rates, rates);
  assert.equal(two?.rates?.cpu, 0.5);
  assert.equal(three?.rates, undefined);
});

test('a container that is new, or was started again, has no rates yet', () => {
  const rates = taskRows(readings).map(({ name, rates }) => [name, rates?.cpu]);
  assert.deepEqual(rates, [
    ['web.1', 0.5],
    ['box', undefined],
    ['new.1', undefined],
    ['web.2', 0.5],
  ]);
});

test('a service is the sum of its tasks, and what belongs to none is left out', () => {
  const rows = serviceRows(readings);
  const shown = rows.map(({ name, containers, memory, rates }) => [
    ...[name, containers, memory, rates?.cpu],
  ]);
  assert.deepEqual(shown, [
    ['web', 2, 3 * GIB, 1],
    ['new', 1, GIB, undefined],
  ]);
});

test('the largest come first, equals by name, and what is not known last', () => {
  const names = (by: Parameters<typeof sorted>[1]) =>
    sorted(taskRows(readings), by).map(({ name }) => name);
  assert.deepEqual(names('cpu'), ['web.1', 'web.2', 'box', 'new.1']);
  assert.deepEqual(names('memory'), ['web.2', 'box', 'new.1', 'web.1']);
  assert.deepEqual(names('name'), ['box', 'new.1', 'web.1', 'web.2']);
});

test('in 80 columns long names lose their middle, and no number is cut', () => {
  const long = (end: string) => `my-project_a-service-that-somebody-named-at-length.${end}`;
  const busy = (count: number) => container(long('12'), count, 1023 * 2 ** 20);
  const both: Readings = {
    before: [node('worker-in-the-first-rack-on-the-left', 1, 0, [busy(0)])],
    now: [node('worker-in-the-first-rack-on-the-left', 2, 999.9, [busy(999.9)])],
  };
  for (const { rows, columns } of Object.values(VIEWS)) {
    const whole = usageTable(rows(both), columns, 1000)[1]?.split(/ +/) ?? [];
    for (const width of [80, 60]) {
      const lines = usageTable(rows(both), columns, width);
      assert.ok(
        lines.every(({ length }) => length <= width),
        lines.join('\n'),
      );
      for (const cell of lines[1]?.split(/ +/) ?? []) {
        assert.ok(cell.includes('…') || whole.includes(cell), `${cell} of ${whole.join(' ')}`);
      }
    }
    assert.match(
      usageTable(rows(both), columns, 80)[0] ?? '',
      /CPU %.*MEM.*IN\/S +OUT\/S +READ\/S +WRITE\/S$/,
    );
  }
  assert.equal(elide('frontend.12', 8), 'fron….12');
});

test('a picture fills the terminal, says what it leaves out and who is away, and has the keys last', () => {
  const { lines } = renderScreen(
    readings,
    { view: 'tasks', sort: 'cpu' },
    { columns: 80, rows: 6 },
  );
  assert.equal(lines.length, 6);
  assert.ok(lines.every(({ length }) => length === 80));
  assert.match(lines[0] ?? '', /^tasks by cpu, the first 2 of 4 /);
  assert.match(lines[4] ?? '', /^node three is not responding /);
  assert.match(lines[5] ?? '', /^\[n\]odes .*\[q\]uit *$/);
});

test('keys choose what is shown and its order; others do nothing', () => {
  const first = { view: 'nodes', sort: 'cpu' } as const;
  assert.deepEqual(applyKey(applyKey(first, 't'), 'm'), { view: 'tasks', sort: 'memory' });
  assert.deepEqual(applyKey(first, 'x'), first);
});
