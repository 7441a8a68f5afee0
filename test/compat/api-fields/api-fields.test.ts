import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { IGNORED_FIELDS } from '../../../swarmd/api/ignored-fields.ts';
import { apiBench } from '../../unit/swarmd/api/bench.ts';
import { probes } from '../differential/effects/index.ts';
import { engineRoutes } from '../differential/engine-routes.ts';
import { covers, fieldsOf } from './claim.ts';
import { dockerFields, type Field, sends } from './inventory.ts';
import { DROPPED, REFUSED, REFUSED_ROUTES } from './no-effect.ts';
import { send } from './send.ts';
import { testedInNode } from './tested-node.ts';
import { testedInSwarm } from './tested-swarm.ts';

const FIELDS = dockerFields();
const TESTS = [testedInNode, testedInSwarm].flatMap((tested) =>
  Object.entries(tested).flatMap(([file, titles]) =>
    Object.entries(titles).map(([title, fields]) => ({ file, title, fields })),
  ),
);
const CLAIMS = [...TESTS, ...REFUSED, ...DROPPED].flatMap(({ fields }) => fieldsOf(fields));
const IGNORED = IGNORED_FIELDS.flatMap(({ routes, fields, ...rest }) =>
  routes.flatMap((route) => fields.map((path) => ({ route, path, ...rest }))),
);

const nameOf = ({ route, path }: Field) => `${route} ${path}`;

test('every field and parameter has its effect, is refused, or is ignored with a warning', () => {
  const steps = probes.flatMap((probe) => probe.steps);
  const probed = FIELDS.filter((field) => steps.some((step) => sends(step, field)));
  const claims = [...probed, ...CLAIMS, ...IGNORED];
  const silent = FIELDS.filter(
    (field) => !REFUSED_ROUTES.test(field.route) && !claims.some((claim) => covers(claim, field)),
  );
  assert.deepEqual(silent.map(nameOf), []);
});

test('the inventory has the routes of the API, and every claim is about one of its fields', () => {
  const routes = new Set(Object.values(engineRoutes).flat());
  const unlisted = FIELDS.filter(({ route }) => !routes.has(route) && !REFUSED_ROUTES.test(route));
  assert.deepEqual(unlisted.map(nameOf), []);
  const idle = CLAIMS.filter((claim) => !FIELDS.some((field) => covers(claim, field)));
  assert.deepEqual(idle.map(nameOf), []);
});

test('the tests that show effects exist', () => {
  const missing = TESTS.filter(({ file, title }) => {
    const source = readFileSync(`test/${file}.test.ts`, 'utf8');
    return !["'", '"', '`'].some((quote) => source.includes(`(${quote}${title}`));
  });
  assert.deepEqual(
    missing.map(({ file, title }) => `${file}: ${title}`),
    [],
  );
});

test('refused routes never succeed', async () => {
  const { call } = await apiBench();
  await call('POST', '/containers/create?name=alpine', { Image: 'alpine', Cmd: ['true'] });
  await call('POST', '/volumes/create', { Name: 'alpine' });
  const routes = new Set(FIELDS.map(({ route }) => route));
  // The list of plugins is always empty, which every filter leaves as it is.
  routes.delete('GET /plugins');
  for (const route of [...routes].filter((one) => REFUSED_ROUTES.test(one))) {
    const [method, url = ''] = route.replace(/\{\w+\}/, 'alpine').split(' ');
    assert.match(`${(await call(method as 'GET', url)).status}`, /404|501/, route);
  }
});

test('refused fields get an error that says why', async () => {
  for (const { fields, value, message } of REFUSED) {
    for (const field of fieldsOf(fields)) {
      assert.match((await send(field, value)).error ?? 'accepted', message, nameOf(field));
    }
  }
});

test('options that the engine or the manager drops get a warning', async () => {
  for (const { fields, value } of DROPPED) {
    for (const field of fieldsOf(fields)) {
      const { error, warnings } = await send(field, value);
      assert.match(error ?? warnings.join(), /ignored/, nameOf(field));
    }
  }
});

test('ignored fields get a warning, unless their value asks for nothing', async () => {
  for (const { harmless, reason, ...field } of IGNORED) {
    const warns = async (value: unknown) =>
      (await send(field, value)).warnings.some((warning) => warning.includes(reason));
    const [asking, idle] = valuesOf(field.path);
    assert.ok(await warns(harmless?.includes(true) ? false : asking), nameOf(field));
    assert.ok(!(await warns(harmless?.at(-1) ?? idle)), `${nameOf(field)} warns of its default`);
  }
});

/** A value that asks for something, and the zero value. */
function valuesOf(path: string): [unknown, unknown] {
  if (/^\?|Attach|Force|Stdin|Tty|Disabled/.test(path)) return [true, false];
  if (/Options$/.test(path)) return [{ a: 'b' }, {}];
  if (/Cpu|IOMax|Memory|Len$|Raft|Timeout/.test(path)) return [3, 0];
  return ['cached', ''];
}
