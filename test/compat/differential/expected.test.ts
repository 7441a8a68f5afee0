import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { apiBench } from '../../unit/swarmd/api/bench.ts';
import { compareAnswers, type Found, report, sortOut } from './compare.ts';
import { decode, type Expected } from './expected.ts';
import { readKnown } from './known.ts';
import { Player } from './play.ts';
import { urlOf } from './request.ts';
import { swarmCases } from './requests/index.ts';

/** What the bench lacks of a manager. `npm run check -- differential` compares these fields too. */
const BENCH_GAPS: readonly { request?: RegExp; path: RegExp; ours?: RegExp }[] = [
  // The bench makes its cluster and its node by hand, without defaults.
  {
    path: /^([\w-]+\.)?(ID|SubnetSize|DataPathPort|Spec\.Labels(\.zone)?)$/,
    ours: /^(cluster1|node.*|0|undefined|host1)$/,
  },
  { request: /^swarm minimal > GET/, path: /^Spec\.(CAConfig|Dispatcher|Orchestration|Raft)\b/ },
  { request: /\/nodes/, path: /^((manager|worker)\.)?(Description\.|Status\.Addr$)/ },
  { request: /GET \/swarm$/, path: /^DefaultAddrPool$/, ours: /^$/ },
  { path: /^(Spec\.DataPath|DataPathStatus)\.Filter$/, ours: /^report$/ },
  // The bench has no worker.
  { request: /^GET \/nodes /, path: /^worker\./ },
  { request: /^GET \/nodes \{"role":\{"worker"/, path: /^$/ },
  // Docker's first manager may still be pending when its answers are recorded.
  { request: /^GET \/nodes \{"membership":/, path: /^manager\./ },
  // The bench has no pools for node-local networks.
  { request: /^overlay Driver: .* > GET \/networks/, path: /^IPAM\.Config\b/ },
  // The allocator, the orchestrator and Raft fill these in.
  { path: /^([\w-]+\.)?(Endpoint|JobStatus|ManagerStatus|TLSInfo)\b/ },
];

function isBenchGap(found: Found): boolean {
  return BENCH_GAPS.some(
    ({ request, path, ours }) =>
      path.test(found.path) &&
      (request?.test(found.request) ?? true) &&
      (ours?.test(String(found.ours)) ?? true),
  );
}

test('the routes of the swarm answer as a Docker engine did', async () => {
  const text = readFileSync('test/compat/differential/expected.json', 'utf8');
  const expected = decode(JSON.parse(text) as Expected, swarmCases);
  const { app } = await apiBench();
  const player = new Player(async (request) => {
    const { method, body, text, headers } = request;
    const payload = text ?? (body === undefined ? undefined : JSON.stringify(body));
    const response = await app.inject({
      method: method as 'GET',
      url: urlOf(request),
      headers: headers ?? (payload === undefined ? {} : { 'content-type': 'application/json' }),
      ...(payload === undefined ? {} : { payload }),
    });
    return { status: response.statusCode, body: parsed(response.body) };
  });
  const found: Found[] = [];
  for (const one of swarmCases) {
    const ours = await player.play(one);
    const theirs = expected.get(one.name);
    assert.ok(theirs, `${one.name} is not recorded: npm run check -- differential --record`);
    found.push(...compareAnswers(one, theirs, ours));
  }
  const { unknown } = sortOut(
    found.filter((one) => !isBenchGap(one)),
    readKnown(),
  );
  assert.deepEqual(report(unknown), []);
});

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
