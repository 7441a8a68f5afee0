import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import {
  compileHost,
  serversOf,
  withCompanions,
} from '../../../../netdriver/proxy/config/index.ts';
import { KnownTasks } from '../../../../netdriver/proxy/known-tasks.ts';
import { Tally } from '../../../../netdriver/proxy/traffic/tally.ts';
import { WorkerTraffic } from '../../../../netdriver/proxy/traffic/worker-traffic.ts';
import type { RoutedTask } from '../../../../netdriver/proxy/types.ts';
import { type HostRoute, VirtualHost } from '../../../../proto/gen/swarm/routes.ts';
import { noHaproxy } from './config/behaviour.ts';
import { Site, taskAt } from './config/site.ts';
import { route } from './config/tables.ts';
import { marked, NEVER, splitAt } from './traffic/shop.ts';

const [OLD, NEW] = [taskAt('old', 1), taskAt('new', 2)];

function backendWith(policy: Partial<HostRoute>) {
  const host = VirtualHost.create({
    host: 'x.test',
    routes: [{ ...route('x.test:80'), ...policy }],
  });
  return compileHost(host, { major: 2, minor: 6 }).backends[0] ?? assert.fail('no backend');
}

/** The tasks of the main, canary and fallback backends. */
function placed(policy: Partial<HostRoute>, tasks: readonly RoutedTask[]): string[] {
  return withCompanions(backendWith({ canaryHeader: 'X', ...policy })).map((backend) =>
    serversOf(backend, tasks)
      .map(({ name }) => name.split(':')[0])
      .join(),
  );
}

/** Each call is one period of a second, after which the stick tables have these entries. */
function sampler() {
  const tally = new Tally();
  let tables: Record<string, string> = {};
  const dump = async (command: string) => ` key=${tables[command.split(' ')[2] ?? ''] ?? ''}`;
  const traffic = new WorkerTraffic({ clock: systemClock, tally, api: { dump, query: dump } });
  return async (requests: string, latencies = '') => {
    tables = { requests, latencies };
    await traffic.read();
    traffic.addGauges();
    return tally.take(new Map([['a', '']]), 1000)[0];
  };
}

test('a marked task serves only under its split, after its promotion, or as a last resort', () => {
  const tasks = [OLD, marked(NEW)];
  assert.deepEqual(placed(splitAt(10), tasks), ['old', 'new', 'old,new']);
  assert.deepEqual(placed(splitAt(10, 'c2'), tasks), ['old', '', 'old']);
  assert.deepEqual(placed({}, tasks), ['old', '', 'old']);
  assert.deepEqual(placed({}, [marked(NEW)]), ['new', '', 'new']);
  const split = { canaryId: 'c1', share: 0, isPromoted: true };
  assert.deepEqual(placed({ split }, tasks), ['old,new', '', 'old,new']);
});

test('a task whose mark is cleared keeps its version until the table follows', () => {
  let gossip = [OLD, marked(NEW)];
  const tasks = new KnownTasks({
    of: () => gossip,
    isComplete: () => true,
    namespace: () => undefined,
    onChange: () => () => {},
  });
  tasks.of('a');
  gossip = [OLD, NEW];
  assert.deepEqual(placed(splitAt(10), tasks.of('a')), ['old', 'new', 'old,new']);
  assert.deepEqual(placed({}, tasks.of('a')), ['old,new', '', 'old,new']);
});

test('a holding route waits until its task listens', () => {
  const tasks = [{ ...NEW, isStarting: true }];
  assert.deepEqual(placed({ holdsRequests: true }, tasks), ['', '', '']);
  assert.deepEqual(placed({}, tasks), ['new', '', 'new']);
});

test('a policy that would change the syntax is refused', () => {
  const policies = [
    { canaryHeader: 'a b' },
    splitAt(1, 'a;b'),
    splitAt(101),
    { isSampled: true, serviceId: 'a)' },
  ];
  for (const policy of policies) assert.match(backendWith(policy).error, /is invalid/);
});

test('counters may wrap or start again', async () => {
  const period = sampler();
  const requestsAt = async (count: number) =>
    (await period(`a/// conn_cnt=${count} gpc0=${count}`))?.stable?.requests;
  await requestsAt(2 ** 32 - 2);
  assert.equal(await requestsAt(5), 7);
  assert.equal(await requestsAt(5), undefined);
  assert.equal(await requestsAt(2), 2);
});

test('an abandoned request is an error only during a split', async () => {
  for (const [key, errors] of [
    ['a///', 0],
    ['a/c1/stable/', 1],
  ] as const) {
    const { stable } = (await sampler()(`${key} conn_cnt=3 conn_cur=1 gpc0=1`)) ?? {};
    assert.deepEqual([stable?.requests, stable?.errors], [2, errors]);
  }
});

test('concurrency is the mean of fast requests, and the current number of others', async () => {
  const concurrency = async (requests: string, latencies: string) =>
    (await sampler()(`a/// ${requests}`, `a////${latencies}`))?.concurrency;
  const fast = '13 conn_cnt=25 gpt0=2500';
  assert.equal(await concurrency('conn_cnt=29 gpc0=25 conn_cur=4', fast), 2.5);
  assert.equal(await concurrency('conn_cnt=25 gpc0=25 conn_cur=4', fast), 6.5, 'streams');
  assert.equal(await concurrency('conn_cnt=65 gpc0=25 conn_cur=40', fast), 40, 'stuck');
  assert.equal(
    await concurrency('conn_cnt=2 gpc0=1 conn_cur=1', '29 conn_cnt=1 gpt0=30000'),
    1,
    'slow',
  );
});

test('each route obeys its own canary header', { skip: noHaproxy }, async (t) => {
  const site = await Site.open(t, 'haproxy');
  site.tasks.get('a')?.push(marked(await site.addTask('new')));
  const policy = { isSampled: true, holdsRequests: true, ...splitAt(100) };
  await site.serve([
    { ...route('x.test:80,sticky=a.b'), ...policy },
    { ...route('x.test/api:80'), ...policy, canaryHeader: '-i' },
    route('y.test:80', 'b'),
  ]);
  assert.equal(await site.outcome('x.test', '/', NEVER), 'a /');
  assert.equal(await site.outcome('x.test', '/api', NEVER), 'new /api');
  assert.equal(await site.outcome('x.test', '/api', { headers: { '-i': 'Never' } }), 'a /api');
  assert.equal(await site.outcome('y.test', '/', NEVER), 'b /');
  assert.equal(await site.outcome('z.test'), 404);
});

test('the retries of 1,000 split routes take few queries, which fit the buffer of HAProxy', async () => {
  const commands: string[] = [];
  const query = async (command: string) => `${commands.push(command)}`;
  const api = { dump: query, query };
  const traffic = new WorkerTraffic({ clock: systemClock, tally: new Tally(), api });
  await traffic.readRetries(Array(1_000).fill(backendWith(splitAt(10))));
  assert.equal(commands.length, 20);
  assert.ok(commands.every(({ length }) => length < 15_000));
});
