import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { FastifyInstance } from 'fastify';
import { ROLES, roleHas } from '../../../../../common/api/access/roles.ts';
import { ROUTE_TABLE } from '../../../../../swarmd/api/access/route-table.ts';
import { APIS, isMissing, requests } from './requests.ts';
import { user, world } from './world.ts';

test('every route declares its right', async (t) => {
  const routes = new Set<string>();
  const collect = (message: unknown) =>
    (message as { fastify: FastifyInstance }).fastify.addHook('onRoute', ({ method, url }) => {
      for (const one of [method].flat()) routes.add(`${one} ${url}`);
    });
  subscribe('fastify.initialization', collect);
  await world(t).finally(() => unsubscribe('fastify.initialization', collect));
  assert.ok(routes.size > 100, `${routes.size} routes`);
  for (const file of readdirSync('swarmd', { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.ts')) continue;
    const calls = readFileSync(`swarmd/${file}`, 'utf8').matchAll(
      /app\.(get|post|put|delete)(?:<.*?>)?\(\s*'(.+?)'/g,
    );
    for (const [, method, url] of calls) routes.add(`${method?.toUpperCase()} ${url}`);
  }
  const declared = Object.keys(ROUTE_TABLE);
  const undeclared = [...routes].filter((route) => {
    const key = route.replace(/:\w+/g, '{id}');
    // Plugins cannot be installed: every method but GET only reports that.
    if (key.endsWith(' /plugins/*')) return false;
    if (!key.endsWith('*')) return !declared.includes(key);
    return !declared.some((other) => other.startsWith(key.slice(0, -1)));
  });
  assert.deepEqual(undeclared, []);
});

for (const api of APIS) {
  test(`every route and role, in its own and in another stack, on the ${api} socket`, async (t) => {
    const { actAs, objects, send } = await world(t);
    const wrong: string[] = [];
    for (const role of ROLES) {
      actAs(user(role));
      for (const stack of ['b', 'a'] as const) {
        const all = requests(role === 'admin' ? {} : objects[stack]);
        // Removals last, since the other routes need the objects.
        all.sort((x, y) => Number(x.method === 'DELETE') - Number(y.method === 'DELETE'));
        for (const { route, right, options, method, url } of all) {
          // Without the right, or with every right, the stack makes no difference.
          if (stack === 'b' && (role === 'admin' || right === 'read' || !roleHas(role, right)))
            continue;
          // A deployer may signal only a one-off job, and these containers are a service's.
          const isOwn = stack === 'a' && route.includes('{id}') && !route.endsWith('/kill');
          const inScope = right === 'read' || role === 'admin' || options?.anyStack || isOwn;
          const isAllowed = roleHas(role, right) && Boolean(inScope);
          for (const isUpgrade of isAllowed && right !== 'exec' ? [false] : [false, true]) {
            const { status, text } = await send(api, method, url, undefined, isUpgrade);
            const isDenied =
              status === 403 && (method === 'HEAD' || text.includes('permission denied'));
            if (isDenied !== isAllowed || isMissing(text)) continue;
            wrong.push(`${role} in ${stack}: ${route}: ${status} ${text}`);
          }
        }
      }
    }
    assert.deepEqual(wrong, []);
  });
}

for (const api of APIS) {
  test(`the grant logs opens the log routes of its stacks and no other, on the ${api} socket`, async (t) => {
    const { actAs, objects, send } = await world(t);
    actAs({ ...user('viewer'), Grants: ['logs'], Stacks: ['a'] });
    const wrong: string[] = [];
    for (const stack of ['a', 'b'] as const) {
      for (const { route, right, options, method, url } of requests(objects[stack])) {
        if (right === 'read' || (stack === 'b' && right !== 'logs')) continue;
        const isAllowed = right === 'logs' && (stack === 'a' || Boolean(options?.anyStack));
        const { status, text } = await send(api, method, url);
        if ((status === 403) === isAllowed && !isMissing(text))
          wrong.push(`${stack}: ${route}: ${status} ${text}`);
      }
    }
    assert.deepEqual(wrong, []);
  });
}

test('a request without a caller is refused, and so is an undeclared action', async (t) => {
  const { actAs, send } = await world(t);
  assert.equal((await send('cluster', 'GET', '/_ping')).status, 401);
  actAs(user('deployer'));
  assert.equal((await send('cluster', 'GET', '/containers/a/other')).status, 403);
  assert.deepEqual(JSON.parse((await send('cluster', 'GET', '/whoami')).text), user('deployer'));
});
