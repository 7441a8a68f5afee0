import assert from 'node:assert/strict';
import { test } from 'node:test';
import { normalizePath } from '../../../../../common/edge/routes/address.ts';
import {
  addServer,
  CONFIG_FILE,
  compileHost,
  deleteServer,
  disableServer,
  type ProxyConfig,
  type ProxyEnvironment,
  parseVersion,
  renderConfig,
  serversOf,
} from '../../../../../netdriver/proxy/config/index.ts';
import type { RoutedTask } from '../../../../../netdriver/proxy/types.ts';
import { type HostRoute, VirtualHost } from '../../../../../proto/gen/swarm/routes.ts';
import fc from '../../../../support/fast-check.ts';
import { noHaproxy } from './behaviour.ts';
import { Site, taskAt } from './site.ts';
import { route, tableOf } from './tables.ts';

const version = { major: 2, minor: 6 };
const ENVIRONMENT: ProxyEnvironment = {
  version,
  directory: '/config',
  httpBind: 'fd@3',
  httpsBind: 'fd@4',
  relayBind: '/1',
  relayTarget: '/current',
  fallbackBind: '/f1',
  fallbackTarget: '/f1',
  globals: [],
  maxConnections: 100,
  fallbackCertificate: { chainPem: '', keyPem: '' },
};
const TASK = taskAt('task', 8000);
const PLAIN = {
  host: 'x.test',
  path: '/a',
  redirect: '',
  stickyCookie: 'c',
  tls: 'acme',
  range: '10.0.0.0/8',
  user: 'ann',
  serviceName: 's',
  taskId: 't',
  address: '10.0.0.2',
  thumbprint: 't',
  proxy: '10.0.0.0/8',
};
type Values = typeof PLAIN;

const syntax = fc.constantFrom(
  ...' \t\r\n\0#"\'\\$%{}[](),;:!&*=+@<-./é',
  '%[src]',
  '%20',
  '$HOME',
);
const canary = fc.array(syntax, { maxLength: 3 }).map((parts) => `${parts.join('')}canary`);
const values: fc.Arbitrary<Values> = fc
  .tuple(fc.constantFrom(...Object.entries(PLAIN)), canary)
  .map(([[key, plain], suffix]) => ({ ...PLAIN, [key]: plain + suffix }));

function routeWith({
  host,
  path,
  redirect,
  stickyCookie,
  tls,
  range,
  user,
  serviceName,
}: Values): HostRoute {
  const base = route('x.test/a:80,strip-prefix,basic-auth=users', 'b', {
    host,
    path,
    redirect,
    stickyCookie,
    tls,
    allow: [range],
  });
  return { ...base, serviceName, htpasswd: base.htpasswd.replace('ann', () => user) };
}

function render(
  routes: readonly HostRoute[],
  tasks: readonly RoutedTask[],
  environment = ENVIRONMENT,
): ProxyConfig {
  return renderConfig(tableOf(routes), { of: () => tasks }, environment);
}

/** Every line of the files and commands. */
function linesWith(given: Values): string[] {
  const table = tableOf([routeWith(given)], {
    listeners: { trustedProxies: [given.proxy] },
    hosts: { [given.host]: { answersChallenges: true } },
  });
  const tasks = [{ ...TASK, taskId: given.taskId, address: given.address }];
  const settings = { ...table.settings, acmeThumbprint: given.thumbprint };
  const { files, hosts } = renderConfig({ ...table, settings }, { of: () => tasks }, ENVIRONMENT);
  const backend = hosts[0]?.backends[0] ?? assert.fail('no backend');
  const commands = serversOf(backend, tasks).flatMap((server) => [
    ...addServer(backend, server, version),
    disableServer(backend.name, server.name),
    deleteServer(backend.name, server.name, version),
  ]);
  return [...files.values(), ...commands.map(({ text }) => text)].join('\n').split('\n');
}

/** What remains of a line without its literal text: the separators, quotes and expressions. */
function shapeOf(line: string): string {
  return line.replace(/(\\x[0-9a-f]{2}|%%|%(?=[0-9A-F]{2})|[\w./:@+=*-])+/g, (text) =>
    text.includes('canary') ? 'VALUE' : 'text',
  );
}

test('a value never changes the syntax of the configuration, the maps or the commands', () => {
  const marked = (given: Values) =>
    linesWith(given)
      .filter((line) => line.includes('canary'))
      .map(shapeOf);
  for (const [key, plain] of Object.entries(PLAIN)) {
    const harmless = marked({ ...PLAIN, [key]: `${plain}canary` });
    const holds = (suffix: string): void => {
      const shapes = marked({ ...PLAIN, [key]: plain + suffix });
      if (shapes.length > 0) assert.deepEqual(shapes, harmless, key);
    };
    fc.assert(fc.property(canary, holds));
  }
});

test('HAProxy serves a route whatever the values of the others', { skip: noHaproxy }, async (t) => {
  const site = await Site.open(t, 'haproxy');
  const texts = fc
    .sample(values, 300)
    .map((given, index) => routeWith({ ...given, host: index + given.host }));
  const numbers = ['port', 'timeoutMs', 'idleTimeoutMs', 'maxBodyBytes', 'hstsSeconds'].flatMap(
    (key) =>
      [-1, 1, 0.5, Number.NaN, 2 ** 32 - 1, 2 ** 64].map((value) =>
        route(`good.test/${key}${value}:80`, 'b', { [key]: value }),
      ),
  );
  await site.serve([route('good.test:80'), ...texts, ...numbers]);
  assert.equal(await site.outcome('good.test'), 'a /');
});

test('an admitted path reaches the task and the cookie unchanged', {
  skip: noHaproxy,
}, async (t) => {
  const site = await Site.open(t, 'haproxy');
  const piece = fc.constantFrom(
    ..."~@:+=!$&'()é",
    '/a',
    '$HOME',
    '%25',
    '%20',
    '%23',
    '%3F',
    '%5B',
    '%FF',
  );
  const paths = fc
    .sample(fc.array(piece, { minLength: 1 }), 30)
    .map((parts, index) => normalizePath(`/${index}${parts.join('')}`));
  await site.serve(
    paths.flatMap((path) => [
      route('x.test/a:80,strip-prefix,sticky', 'a', { path }),
      route('y.test:80', 'b', { path }),
    ]),
  );
  for (const path of paths) {
    const { seen, headers } = await site.http('x.test', `${path}/rest`);
    assert.deepEqual([seen?.url, seen?.headers['x-forwarded-prefix']], ['/rest', path]);
    assert.equal(headers['set-cookie']?.[0]?.split('Path=').at(-1), path);
    assert.equal(await site.outcome('y.test', `/${path}/rest`), `b ${path}/rest`);
  }
});

test('ready tasks are servers, on the previous port if they lack the new one', () => {
  const routes = [{ ...route('x.test:81'), previousPort: 80 }];
  const [backend = assert.fail()] = compileHost(
    VirtualHost.create({ host: 'x.test', routes }),
    version,
  ).backends;
  const both = new Map([
    [80, 8001],
    [81, 8002],
  ]);
  const servers = serversOf(backend, [
    TASK,
    { ...TASK, ports: both },
    { ...taskAt('draining', 8003), isReady: false },
    { ...TASK, ports: new Map([[82, 82]]) },
  ]);
  assert.deepEqual(
    servers.map(({ address }) => address.split(':')[1]),
    ['8000', '8002'],
  );
});

test('options require a reload; tasks, service names and the order of hosts do not', () => {
  const other = route('y.test:80');
  const { reloadKey } = render([route('x.test:80'), other], []);
  assert.equal(render([other, route('x.test:81', 'renamed')], [TASK]).reloadKey, reloadKey);
  for (const option of ['protocol=h2c', 'sticky', 'basic-auth=users', 'timeout=1s']) {
    assert.notEqual(render([route(`x.test:80,${option}`), other], []).reloadKey, reloadKey, option);
  }
});

test('without Lua filters, max-body requires a length', { skip: noHaproxy }, async (t) => {
  const site = await Site.open(t, 'haproxy');
  const old = parseVersion('HAProxy version 2.4.24-0ubuntu0.22.04.1 2023/10/31') ?? assert.fail();
  const config = render([route('x.test:80,max-body=10')], site.tasks.get('a') ?? [], {
    ...site.proxy.environment,
    version: old,
  });
  assert.doesNotMatch(config.files.get(CONFIG_FILE) ?? '', /max-body\.lua|filter lua/);
  await site.proxy.load(config);
  assert.equal((await site.http('x.test', '/', { method: 'POST' }, 'a')).status, 200);
  assert.equal((await site.h2('x.test')).status, 200);
  assert.equal((await site.h2('x.test', '/', 'a')).status, 411);
});
