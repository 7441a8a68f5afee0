import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../../../../common/api/access/roles.ts';
import { systemClock } from '../../../../../common/async/clock.ts';
import { invalid } from '../../../../../common/base/errors.ts';
import { unhealthyText } from '../../../../../common/workloads/tasks/errors.ts';
import { describeTransition } from '../../../../../manager/health/alerts/outbox.ts';
import { Alert } from '../../../../../proto/gen/swarm/alerts.ts';
import { Config } from '../../../../../proto/gen/swarm/objects.ts';
import { RowChanges } from '../../../../../swarmd/dashboard/state/row-changes.ts';
import { serializerFor } from '../../../../../swarmd/dashboard/state/serializer.ts';
import { ClusterMetrics } from '../../../../../swarmd/metrics/cluster-metrics.ts';
import { fieldEntries } from '../../../../compat/api/entries.ts';
import { quotingErrors } from '../../../../support/quoting-errors.ts';
import { canaryWorld } from './canary-world.ts';
import { APIS, requests } from './requests.ts';
import { undecidedFields } from './undecided-fields.ts';
import { CANARY, user, world } from './world.ts';

type Response = readonly [source: string, text: string];

const [[MOUNT_ERROR = ''] = []] = quotingErrors();
const ERRORS = { mount: MOUNT_ERROR, health: unhealthyText({ exitCode: 1, output: CANARY }) };
/** Also secret and config data, registry credentials, join tokens and the bench's proxy password. */
const SENSITIVE = ['canary', btoa(CANARY), btoa('{"username":'), 'SWMTKN', 's3cret'];
/** An admin must find canaries here, or the sweep proves nothing. */
const PLANTED =
  `/info /swarm /events /findings /alerts /system/df /stacks /stacks/{id}/revisions /services
  /stacks/{id}/spec /jobs/{id} /tasks /configs /volumes /volume-moves /containers/{id}/json /containers/{id}/wait
  /images/{id}/json /images/{id}/history /routes/config rows findings`.split(/\s+/);
const VARIANTS = [
  '/outcome?service=a_web&release=1',
  '/findings?object=a_web',
  '/findings?object=host1',
  '/services/a_db?insertDefaults=1',
  '/routes?nodes=1',
  '/routes/logs',
  '/stacks/a?watch=1',
  '/v1.52/system/df?verbose=1',
  '/v1.44/system/df',
];

/** Everything that `caller` can read. A viewer also calls the routes that refuse it. */
async function sweep(
  { actAs, manager: bench, named, send }: Awaited<ReturnType<typeof canaryWorld>>,
  caller: Caller,
): Promise<Response[]> {
  actAs(caller);
  const responses: Response[] = [];
  for (const api of APIS) {
    for (const { method, right, route, url } of requests(named)) {
      if (right !== 'read' && caller.Role !== 'viewer') continue;
      const { status, text } = await send(api, method, url);
      responses.push([status < 300 ? route : `error of ${route}`, text]);
    }
    for (const url of VARIANTS) responses.push([url, (await send(api, 'GET', url)).text]);
  }
  const source = { manager: bench.manager, clock: systemClock };
  const serialize = serializerFor(caller);
  for await (const rows of new RowChanges(source, serialize).messages()) {
    responses.push(['dashboard rows', rows]);
  }
  const { json: diagnosis } = await bench.call('GET', '/findings');
  responses.push(['dashboard findings', serialize({ type: 'findings', diagnosis })]);
  const metrics = await new ClusterMetrics(source).scrape(bench.manager);
  // The constant help texts mention canary releases.
  responses.push(['metrics', metrics.replace(/^# (HELP|TYPE) .*/gm, '')]);
  return responses;
}

function leaks(responses: readonly Response[]): Response[] {
  return responses.filter(([, text]) => SENSITIVE.some((value) => text.includes(value)));
}

for (const [kind, error] of Object.entries(ERRORS)) {
  test(`neither a viewer nor another stack's deployer reads a canary, after a ${kind} error`, async (t) => {
    const planted = await canaryWorld(t, error);
    const shown = leaks(await sweep(planted, user('admin'))).map(([from]) => from.split(' ')[1]);
    assert.deepEqual(
      PLANTED.filter((source) => !shown.includes(source)),
      [],
    );
    const responses = await sweep(planted, user('viewer'));
    assert.deepEqual(leaks(responses), []);
    assert.deepEqual(leaks(await sweep(planted, { ...user('deployer'), Stacks: ['c'] })), []);
    const fields = responses.flatMap(([route, text]) =>
      (text.match(/^[[{].*/gm) ?? []).flatMap((line) =>
        fieldEntries(`field any ${route}`, JSON.parse(line)),
      ),
    );
    assert.deepEqual(undecidedFields(fields), []);
  });
}

test("a deployer reads the values of what its stack owns, whatever the object's label says", async (t) => {
  const { actAs, manager, objects, send } = await world(t);
  const read = async (path: string) => (await send('node', 'GET', path)).text;
  actAs(user('deployer'));
  assert.match(await read('/services/a_web'), /KEY=hidden-canary/);
  assert.match(await read('/services/b_web'), /KEY=\(hidden\)/);
  assert.match(await read(`/containers/${objects.a['container']}/json`), /KEY=hidden-canary/);
  assert.match(await read(`/containers/${objects.b['container']}/json`), /KEY=\(hidden\)/);
  assert.match(await read('/configs/a_config'), /"Data"/);
  await manager.control.store.update((tx) => {
    const [config] = tx.find('config', { name: 'a_config' });
    tx.update('config', Config.fromPartial({ ...config, owner: { stack: 'b' } }));
  });
  assert.doesNotMatch(await read('/configs/a_config'), /"Data"/);
  await manager.node.engine.create({ Image: 'alpine', Env: [`KEY=${CANARY}`] }, { name: 'alone' });
  actAs({ ...user('deployer'), Stacks: undefined });
  assert.match(await read('/containers/alone/json'), /KEY=\(hidden\)/);
});

test("neither an operator's error nor a stored alert's notification quotes a value", async (t) => {
  const { actAs, manager, send } = await world(t);
  actAs(user('operator'));
  for (const [error, cause] of quotingErrors()) {
    manager.manager.failure = invalid(error);
    const alert = Alert.fromPartial({ summary: error });
    const { text } = await send('node', 'GET', '/stacks/a');
    for (const message of [text, describeTransition({ sequence: 1, alert }).summary]) {
      assert.match(message, cause);
      assert.doesNotMatch(message, /canary/);
    }
  }
});
