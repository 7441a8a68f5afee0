import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderProject } from '../../../../swarmctl/compose/load/render.ts';
import type { Conversion } from '../../../../swarmctl/stack/convert/index.ts';
import { loadFiles } from '../compose/memory-host.ts';
import { convert, convertWeb, specOf } from './fixture.ts';

const labelOf = (conversion: Conversion, key = 'web') =>
  specOf(conversion, key).Labels?.['swarm.routes'];

const SHOP = `
services:
  web:
    image: web
    x-routes:
      - Shop.Test.:8000,cert=pem
      - host: shop.test
        path: /api
        port: 9000
        tls: off
        strip-prefix: true
        sticky: false
        max_body: 10m
        basic_auth: users
        allow: [10.0.0.0/8, "fd00::/8"]
secrets:
  users: { file: users }
  unused: { file: users }
  pem: { external: true, name: wildcard }
`;
const tree = { users: 'content' };

test('both forms become the label, and their secrets are deployed without a mount', () => {
  const conversion = convert(SHOP, { tree });
  assert.deepEqual(labelOf(conversion)?.split(' '), [
    'shop.test:8000,tls=secret,cert=wildcard',
    'shop.test/api:9000,tls=off,strip-prefix,max-body=10m,allow=10.0.0.0/8,allow=fd00::/8,basic-auth=app_users',
  ]);
  assert.deepEqual(
    conversion.spec.Secrets.map(({ Name }) => Name),
    ['app_users'],
  );
  assert.equal(specOf(conversion, 'web').TaskTemplate.ContainerSpec?.Secrets, undefined);
  assert.deepEqual(conversion.warnings, []);
});

test('the output of stack config deploys the same routes', () => {
  const { project } = loadFiles({ 'compose.yaml': SHOP });
  for (const format of ['yaml', 'json'] as const) {
    assert.equal(
      labelOf(convert(renderProject(project, format), { tree })),
      labelOf(convert(SHOP, { tree })),
    );
  }
});

test('variables are interpolated before a route is validated', () => {
  const keys = 'x-routes: [{ host: $HOST, port: $PORT }]';
  assert.equal(labelOf(convertWeb(keys, { env: { HOST: 'a.test', PORT: '80' } })), 'a.test:80');
  const files = { 'compose.yaml': `services: { web: { image: web, ${keys} } }` };
  const { project } = loadFiles(files, { skipInterpolation: true });
  assert.deepEqual(project.services['web']?.['x-routes'], [{ host: '$HOST', port: '$PORT' }]);
});

test('an override replaces the route of the same host and path, and adds others', () => {
  const overridden = (routes: string) => {
    const override = `services: { web: { x-routes: ${routes} } }`;
    return labelOf(
      convertWeb('x-routes: ["a.test:80,hsts", b.test:80]', {
        tree: { 'compose.override.yaml': override },
      }),
    );
  };
  assert.equal(
    overridden('[{ host: A.test, port: 81 }, a.test/x:82]'),
    'a.test:81 b.test:80 a.test/x:82',
  );
  assert.equal(overridden('!override [c.test:80]'), 'c.test:80');
  assert.equal(overridden('!reset []'), undefined);
});

test('extends inherits routes, which two services cannot share', () => {
  const extended = (keys: string) =>
    convertWeb('x-routes: a.test:80', { rest: `  worker: { extends: web, ${keys} }` });
  assert.throws(() => extended(''), /service "web" also has the route a\.test.*!reset/);
  assert.equal(labelOf(extended('x-routes: !reset []'), 'worker'), undefined);
});

test('mistakes are refused with their file and line', () => {
  const long = (option: string) => `x-routes: [{ host: a.test, port: 80, ${option} }]`;
  const cases: [keys: string, message: RegExp][] = [
    ['x-routes: [a.test]', /needs a port/],
    ['x-routes: ["https://a.test/"]', /Write a\.test:PORT/],
    ['x-routes: [a.test: 80]', /without a space after the colon/],
    ['x-routes: [80]', /must be HOST/],
    ['x-routes: [null]', /is empty/],
    ['x-routes: { host: a.test }', /must be a list/],
    ['x-routes: [a.test:80, A.test:81]', /a\.test twice/],
    ['x-routes: [a.test:80,tls=off]', /quote a route that has commas/],
    [long('stripprefix: true'), /did you mean "strip_prefix"/],
    [long('max-body: 1m, max_body: 2m'), /"max_body" twice/],
    [long('hsts: ""'), /is empty/],
    [long('allow: []'), /omit it to allow all/],
    [long('path: "/a,tls=off"'), /invalid character/],
    [long('cert: pem'), /undefined secret "pem"/],
    ['routes: [a.test:80]', /did you mean "x-routes"/],
    ['x-route: [a.test:80]', /did you mean x-routes/],
    ['x-swarm: { routes: [a.test:80] }', /did you mean x-routes/],
    ['deploy: { x-routes: [a.test:80] }', /directly under a service/],
    ['labels: { swarm.routes: a.test:80 }', /use x-routes or deploy\.labels/],
    ['deploy: { labels: { swarm.routes: a.test } }', /needs a port/],
    ['x-routes: [a.test:80], deploy: { labels: { swarm.routes: b.test:80 } }', /keep one/],
  ];
  for (const [keys, { source }] of cases) {
    assert.throws(
      () => convertWeb(keys),
      { message: new RegExp(`^compose\\.yaml:2:\\d+: .*${source}`) },
      keys,
    );
  }
});

test('a similar key and an unused top-level key cause warnings', () => {
  assert.match(convertWeb('x-rotues: []').warnings.join(), /did you mean x-routes/);
  const rest = 'x-routes: [a.test:80]';
  assert.match(convertWeb('', { rest }).warnings.join(), /directly under a service/);
  assert.deepEqual(convertWeb(rest, { rest }).warnings, []);
});

test('an update_config without an order starts first, unless tasks share a volume', () => {
  const orderOf = (keys: string) =>
    convertWeb(`deploy: { update_config: { delay: 1s } }, ${keys}`).web.UpdateConfig?.Order;
  assert.equal(orderOf('x-routes: [a.test:80]'), 'start-first');
  assert.equal(orderOf('x-routes: [a.test:80], volumes: [/srv:/data]'), undefined);
  assert.equal(orderOf(''), undefined);
});
