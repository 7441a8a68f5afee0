import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RouteCondition } from '../../../../../netdriver/proxy/responses/route-condition.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { type Logged, outcomeOf } from './outcomes.ts';

type Traffic = (second: number, dice: () => number) => readonly Logged[];

/** Each change of what the node would report, as `STATE@SECOND`. */
function changes(
  seconds: number,
  traffic: Traffic,
  taskAt = (_: number) => 't1',
  isDeploying = (_: number) => false,
): string[] {
  const condition = new RouteCondition('/');
  const random = seededRandom(1);
  const found: string[] = [];
  let last = JSON.stringify(undefined);
  for (let second = 1; second <= seconds; second++) {
    for (const logged of traffic(second, () => random.float()))
      condition.evidence.add(outcomeOf(logged), taskAt(second), second * 1_000);
    if (second % 2 === 0)
      condition.evaluate(new Set([taskAt(second)]), second * 1_000, isDeploying(second));
    const { state } = condition;
    if (JSON.stringify(state) !== last)
      found.push(`${state ? (state.isDown ? 'down' : 'degraded') : 'ok'}@${second}`);
    last = JSON.stringify(state);
  }
  return found;
}

const states = (found: string[]) => found.map((one) => one.split('@')[0]);
const between =
  (from: number, to: number, status = 500): Traffic =>
  (second) => [{ status: second > from && second <= to ? status : 200 }];
const scanner = (second: number, status: number): Logged[] =>
  Array.from({ length: 30 }, (_, i) => ({
    status,
    client: '198.51.100.1',
    path: `/${second}-${i}.php`,
  }));

test('an outage shows within 30 s, and ends within 20 s, wherever it falls', () => {
  for (const status of [500, 404]) {
    for (let from = 60; from < 65; from++) {
      const found = changes(300, between(from, from + 60, status));
      assert.deepEqual(states(found), ['down', 'ok']);
      const [down = 0, ok = 0] = found.map((one) => Number(one.split('@')[1]));
      assert.ok(down <= from + 30 && ok <= from + 80, found.join());
    }
  }
});

test('without requests it ends after two minutes, and with its task at once', () => {
  assert.deepEqual(
    changes(300, (second) => (second <= 60 ? [{ status: 500 }] : [])),
    ['down@22', 'ok@180'],
  );
  assert.deepEqual(
    changes(100, between(0, 59), (second) => (second < 60 ? 't1' : 't2')),
    ['down@22', 'ok@60'],
  );
});

test("a scanner's 404s do not hide an outage", () => {
  assert.deepEqual(states(changes(60, (second) => [...scanner(second, 404), { status: 500 }])), [
    'down',
  ]);
});

const HARMLESS: Record<string, Traffic> = {
  'a scanner that gets 404': (second) => [...scanner(second, 404), { status: 404 }],
  'a scanner that gets 500': (second) => (second === 1 ? [{ status: 200 }] : scanner(second, 500)),
  'a client that hammers a broken path': (second) => [
    { status: 200 },
    ...Array(second > 5 ? 50 : 0).fill({ status: 500, path: '/bug' }),
  ],
  'background errors': (_, dice) => [{ status: dice() < 0.05 ? 500 : 200 }],
  'an outage of 10 s': between(100, 110),
};
for (const [title, traffic] of Object.entries(HARMLESS))
  test(`${title} raises nothing`, () => assert.deepEqual(changes(900, traffic), []));

test('a path that never worked is no outage, unless it gets 502', () => {
  assert.deepEqual(states(changes(120, () => [{ status: 500, path: '/bug' }])), ['degraded']);
  assert.deepEqual(states(changes(120, () => [{ status: 502, path: '/api' }])), ['down']);
});

test('steady and flapping failures stop changing the report', () => {
  const flapping: Traffic = (second) => [{ status: second % 80 < 40 ? 500 : 200 }];
  const steady =
    (rate: number): Traffic =>
    (_, dice) =>
      [1, 2, 3].map(() => ({ status: dice() < rate ? 500 : 200 }));
  for (const traffic of [flapping, ...[0.25, 0.5, 0.85, 1].map(steady)]) {
    const found = changes(1_800, traffic);
    assert.ok(
      found.length > 0 && found.every((one) => Number(one.split('@')[1]) < 600),
      found.join(),
    );
  }
});

/** The states of a route whose task is replaced after a minute. */
function acrossRelease(before: Traffic, after: Traffic): (string | undefined)[] {
  const traffic: Traffic = (second, dice) => (second < 60 ? before : after)(second, dice);
  return states(changes(300, traffic, (second) => (second < 60 ? 't1' : 't2')));
}

const visitor = (second: number, status: number, path = '/'): Logged => ({
  status,
  path,
  client: `2001:db8::${second}`,
});
const visitors: Traffic = (second) => [visitor(second, 200)];

test('a release that answers 400 to what its predecessor served is noticed', () => {
  assert.deepEqual(
    acrossRelease(visitors, (second) => [visitor(second, 400)]),
    ['down'],
  );
  assert.deepEqual(
    acrossRelease(() => [{ status: 200 }], between(0, 200, 400)),
    ['down', 'ok'],
  );
  const withAssets: Traffic = (second) => [visitor(second, 400), visitor(second, 200, '/a.css')];
  assert.deepEqual(acrossRelease(visitors, withAssets), ['degraded']);
});

const HARMLESS_400: Record<string, Traffic> = {
  "one client's malformed requests": () => [{ status: 400 }],
  "scanners' 400s": (second) => [...scanner(second, 400), visitor(second, 400, '/.env')],
  "an API's ordinary 400s": (second, dice) => [visitor(second, dice() < 0.8 ? 400 : 200)],
};
for (const [title, traffic] of Object.entries(HARMLESS_400))
  test(`${title} raise nothing`, () => assert.deepEqual(acrossRelease(visitors, traffic), []));

test('during a deploy, an outage and its end show at once', () => {
  const from = (start: number, traffic: Traffic) =>
    changes(200, traffic, undefined, (second) => second > start);
  assert.deepEqual(from(0, between(10, 20)), ['down@14', 'ok@22']);
  assert.deepEqual(from(55, between(0, 60)), ['down@22', 'ok@64']);
  assert.deepEqual(
    from(55, (second) => (second <= 60 ? [{ status: 500 }] : [])),
    ['down@22', 'ok@70'],
  );
  for (const [name, traffic] of Object.entries(HARMLESS))
    if (!name.includes('outage')) assert.deepEqual(from(0, traffic), [], name);
});

test('an outage shows although each request has its own path, and one broken record does not', () => {
  const traffic =
    (id: (second: number) => number): Traffic =>
    (second) => [{ status: second > 10 ? 500 : 200, path: `/orders/${id(second)}` }];
  assert.deepEqual(
    changes(
      60,
      traffic((second) => second),
      undefined,
      () => true,
    ),
    ['down@14'],
  );
  assert.deepEqual(
    changes(
      60,
      traffic((second) => Math.min(second, 11)),
      undefined,
      () => true,
    ),
    [],
  );
});

test('a static page does not end the outage that a deploy has caused', () => {
  const traffic: Traffic = (second) => [
    { status: second > 10 ? 500 : 200, path: '/api' },
    ...(second === 20 ? [{ status: 200 }] : []),
  ];
  assert.deepEqual(
    changes(60, traffic, undefined, (second) => second < 18),
    ['down@14'],
  );
});

test('a report follows the response, once the earlier one has ceased', () => {
  assert.deepEqual(states(changes(90, (second) => [{ status: second < 40 ? 503 : 502 }])), [
    'down',
    'down',
  ]);
});
