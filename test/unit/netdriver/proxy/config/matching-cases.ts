import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseAccessLog } from '../../../../../netdriver/proxy/config/index.ts';
import { eventually } from '../../../../support/eventually.ts';
import type { OpenSite, Site } from './site.ts';
import { route } from './tables.ts';

async function assertOutcomes(
  site: Site,
  expected: Record<string, string | number>,
): Promise<void> {
  const actual: typeof expected = {};
  for (const url of Object.keys(expected)) {
    const slash = url.indexOf('/');
    actual[url] = await site.outcome(url.slice(0, slash), url.slice(slash));
  }
  assert.deepEqual(actual, expected);
}

export function matchingCases(open: OpenSite): void {
  it('matches the host, then the longest prefix on a segment boundary', async (t) => {
    const site = await open(t);
    await site.serve([
      route('x.test:80'),
      route('x.test/api:80', 'b'),
      route('x.test/api/v2:80', 'idle'),
      route("x.test/é/$A'(b):80", 'b'),
      route('x.test/s/t:80,strip-prefix', 'b'),
      route('*.x.test:80', 'b'),
      route('own.x.test/only:80'),
      route('bücher.test:80'),
    ]);
    const long = `/api/${'a'.repeat(9000)}`;
    await assertOutcomes(site, {
      'X.Test.:443/': 'a /',
      'x.test/api?q=/v2': 'b /api?q=/v2',
      'x.test/apix': 'a /apix',
      'x.test/api/v22': 'b /api/v22',
      'x.test/api/v2/': 503,
      [`x.test${long}`]: `b ${long}`,
      'x.test/api/a%2fb//%7e;c/d?%7e': 'b /api/a%2fb//%7e;c/d?%7e',
      'x.test//%61pi/b/../c?q': 'b /api/c?q',
      'x.test/%c3%a9/%24A%27(b)/c': "b /%C3%A9/$A'(b)/c",
      'x.test/s/t?q': 'b /?q',
      'x.test/s//%74/u/%2F?q': 'b /u/%2F?q',
      'any.x.test//a/../%zz': 'b //a/../%zz',
      'two.labels.x.test/': 404,
      'own.x.test/': 404,
      'own.x.test/only/..': 404,
      'xn--bcher-kva.test/': 'a /',
      'unknown.test/': 404,
    });
    assert.equal((await site.http('own.x.test/only')).seen, undefined);
    assert.equal((await site.http('x.test', '/s/t')).seen?.headers['x-forwarded-prefix'], '/s/t');
    assert.equal((await site.h2('X.test.:443', '/s/t/u')).seen?.url, '/u');
  });

  it('applies allow and basic-auth to every spelling of a path', async (t) => {
    const site = await open(t);
    await site.serve([
      route('x.test:80'),
      route('x.test/in:80,allow=192.0.2.0/24'),
      route('x.test/in/open:80', 'b'),
      route('y.test:80'),
      route('y.test/in:80,basic-auth=users'),
    ]);
    const spellings = [
      '/in',
      '//in',
      '/./in',
      '/a/../in',
      '/../in',
      '/a/%2E%2e/in',
      '/%69n',
      '/in%2Fa',
      '/%2fin',
      '/in\\a',
      '/in;a/b',
      '/;a/in',
      '/in/open/..',
      '/in/.',
    ];
    await assertOutcomes(site, {
      ...Object.fromEntries(
        spellings.flatMap((path) => [
          [`x.test${path}`, 403],
          [`y.test${path}`, 401],
        ]),
      ),
      'x.test/in/../a': 'a /a',
      'x.test/in//%6fpen': 'b /in/open',
      'x.test/in%2Fopen': 400,
      'x.test/in/open/..%2Fa': 400,
      'x.test/a/..;/in': 400,
      'x.test/;a%2Fb/in': 400,
      'x.test/in%00': 400,
      'x.test/in%': 400,
      'x.test/in#': 400,
    });
  });

  it('reports an invalid route, answers 503 for it, and serves the others', async (t) => {
    const site = await open(t);
    const backends = await site.serve([
      route('x.test:80'),
      route('x.test/range:80', 'a', { allow: ['nowhere'] }),
      { ...route('x.test/users:80,basic-auth=users'), htpasswd: '' },
      route('x.test:80', 'b', { path: '//' }),
      route('y.test:80', 'b', { host: 'x.test canary' }),
    ]);
    assert.deepEqual(
      backends.filter(({ error }) => !error).map((backend) => backend.route),
      ['x.test'],
    );
    await assertOutcomes(site, { 'x.test/': 'a /', 'x.test/range': 503, 'x.test/users/a': 503 });
  });

  it('answers HTTP-01 for its own hosts, ahead of all route options', async (t) => {
    const site = await open(t);
    const routes = [
      route('x.test:80,tls=acme,allow=192.0.2.1,basic-auth=users'),
      route('y.test:80'),
    ];
    await site.serve(routes, { hosts: { 'x.test': { answersChallenges: true } } });
    const path = '/.well-known/acme-challenge/to_ken-1';
    assert.equal((await site.http('X.test:80', path)).body, 'to_ken-1.thumb-print');
    await assertOutcomes(site, {
      [`x.test${path}.html`]: 403,
      [`y.test${path}`]: `a ${path}`,
      [`z.test${path}`]: 404,
    });
  });

  it('logs the request as it was sent, without its query', async (t) => {
    const site = await open(t);
    const [backend] = await site.serve([route('x.test/api:80,strip-prefix')]);
    await site.http('x.test', '/api/"a"?token=canary', {
      method: 'PUT',
      localAddress: '127.0.0.9',
    });
    await site.http('y.test', `/${'a'.repeat(2000)}`);
    const routeOf = (name: string) => (name === backend.name ? backend.route : undefined);
    const entries = () => site.proxy.log.flatMap((line) => parseAccessLog(line, routeOf) ?? []);
    await eventually(() => assert.equal(entries().length, 2));
    const [served, unknown] = entries().sort((a, b) => a.Status - b.Status);
    assert.deepEqual(served, {
      ...served,
      Route: 'x.test/api',
      Client: '127.0.0.9',
      Method: 'PUT',
      Host: 'x.test',
      Path: '/api/"a"',
      Status: 200,
      TaskID: 'a',
    });
    assert.match(served.Time, /^2\d{3}-/);
    assert.deepEqual(unknown, { ...unknown, Route: '', Host: 'y.test', Status: 404, TaskID: '' });
  });
}
