import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routeSuggestions } from '../../../../swarmctl/cluster/migrate/plan/traefik.ts';

const suggest = (Labels: Record<string, string>) =>
  routeSuggestions({ Name: 'web', Labels, TaskTemplate: {} }).join('\n');
const routesIn = (text: string) =>
  [...text.matchAll(/--route-add '?([^\s']+)/g)].map(([, route]) => route).join(' ');
const modern = (rule: string, others = {}) =>
  suggest({
    'traefik.http.routers.r.rule': rule,
    'traefik.http.services.s.loadBalancer.server.port': '80',
    ...others,
  });

test('simple host rules become routes', () => {
  for (const [rule, routes] of Object.entries({
    'Host(`a.test`, `b.test`)': 'a.test:80 b.test:80',
    'Host("a.test") || (Host(`b.test`) && PathPrefix(`/x`))': 'a.test:80 b.test/x:80',
    '(Host(`a.test`) || Host(`b.test`)) && PathPrefix(`/x`)': 'a.test/x:80 b.test/x:80',
  }))
    assert.equal(routesIn(modern(rule)), routes);
  const secure = { 'traefik.http.services.s.loadbalancer.server.scheme': 'https' };
  assert.equal(routesIn(modern('Host(`a.test`)', secure)), 'a.test:80,protocol=https');
  const legacy = suggest({
    'traefik.frontend.rule': 'Host:a.test;PathPrefixStrip:/x',
    'traefik.port': '81',
  });
  assert.equal(routesIn(legacy), 'a.test/x:81,strip-prefix');
});

test('no route is wider than its rule', () => {
  for (const rule of [
    'Host(`a.test`) && ClientIP(`192.0.2.1`)',
    'Host(`a.test`) && !PathPrefix(`/admin`)',
    '!Host(`a.test`)',
    'HostRegexp(`.+`)',
    'PathPrefix(`/x`)',
  ])
    assert.match(modern(rule), /^web: no route is suggested/);
  assert.equal(modern('Host(`a.test`)', { 'traefik.enable': 'false' }), '');
  assert.match(
    modern('Host(`a.test`)', { 'traefik.http.routers.r.middlewares': 'login@file' }),
    /login@file, which may restrict access/,
  );
});

test("a file's service gets x-routes, and no flag", () => {
  for (const label of ['com.docker.stack.namespace', 'com.docker.compose.service'])
    assert.match(
      modern('Host(`a.test`)', { [label]: 'web' }),
      /service web in the Compose file, and deploy: x-routes: \["a\.test:80"\]$/,
    );
});

test('a route is public without a remark only if its entry point is', () => {
  const Ports = [
    { TargetPort: 8000, PublishedPort: 80 },
    { TargetPort: 8443, PublishedPort: 443, HostAddresses: ['10.0.0.1'] },
    { TargetPort: 9000, PublishedPort: 9000 },
  ].map((port) => ({ ...port, Protocol: 'tcp', PublishMode: 'ingress' }) as const);
  const exposure = (names: string, ...containers: object[]) => {
    const Labels = {
      'traefik.http.routers.r.rule': 'Host(`a.test`)',
      'traefik.http.routers.r.entryPoints': names,
      'traefik.http.services.s.loadbalancer.server.port': '80',
      'traefik.frontend.rule': 'Host:b.test',
      'traefik.frontend.entryPoints': names,
      'traefik.port': '80',
    };
    const all = containers.map((one) => ({
      TaskTemplate: { ContainerSpec: { Image: 'traefik:v3', ...one } },
      EndpointSpec: { Ports },
    }));
    const text = routeSuggestions({ Name: 'web', Labels, TaskTemplate: {} }, all).join();
    if (routesIn(text) === 'a.test:80,allow=CIDR b.test:80,allow=CIDR') return 'private';
    return text.includes('routes are public') ? 'unknown' : 'public';
  };
  const web = (address: string, ...more: string[]) => ({
    Args: [`--entryPoints.web.address=${address}`, ...more],
  });
  const vpn = ['--entrypoints.vpn.address', ':81', '--entrypoints.vpn.asDefault'];
  for (const [expected, names, ...containers] of [
    ['public', 'Web,vpn', web(':8000', ...vpn)],
    ['public', '', web(':8000')],
    ['public', 'web', { Env: ['TRAEFIK_ENTRYPOINTS_WEB_ADDRESS=:8000'] }],
    ['public', '', { Args: ['--entryPoints=Name:http Address::8000'] }],
    ['private', '', web(':8000', ...vpn)],
    ['private', 'web', web(':8443')],
    ['private', 'web', web(':9000')],
    ['private', 'web', web('127.0.0.1:8000')],
    ['private', 'vpn', { Args: ['--entryPoints=Name:vpn Address::81'] }],
    ['unknown', 'web'],
    ['unknown', 'other', web(':8000')],
    ['unknown', 'web', web(':8000'), web(':81')],
    ['unknown', 'web', web(':8000', '--configFile=/t.yml')],
    ['unknown', 'web', web(':8000', '--entrypoints.web.http.middlewares=office@file')],
  ] as const)
    assert.equal(exposure(names, ...containers), expected, JSON.stringify([names, containers]));
});

test('a router without TLS is told of the redirect', () => {
  assert.match(modern('Host(`a.test`)'), /tls=off/);
  assert.doesNotMatch(
    modern('Host(`a.test`)', { 'traefik.http.routers.r.tls': 'true' }),
    /tls=off/,
  );
});
