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
