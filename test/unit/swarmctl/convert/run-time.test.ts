import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convert, convertWeb, memoryFiles, type Setup } from './fixture.ts';

const SCRIPT = '#!/bin/sh\n';

function withFile(keys: string, text: string, mode: number, setup?: Setup) {
  const files = memoryFiles({ f: text });
  const converted = convertWeb(keys, {
    ...setup,
    files: { ...files, stat: (path) => ({ ...files.stat(path)!, mode }) },
    rest: 'configs: { f: { file: f } }\nsecrets: { f: { file: f } }',
  });
  return { ...converted, mode: converted.container.Configs?.[0]?.File?.Mode };
}

test('a config from an executable script is executable', () => {
  assert.equal(withFile('configs: [f]', SCRIPT, 0o755).mode, 0o555);
  assert.equal(withFile('configs: [f]', SCRIPT, 0o644).mode, 0o444);
  assert.equal(withFile('configs: [f]', 'text', 0o755).mode, 0o444);
  assert.equal(withFile('configs: [{ source: f, mode: 0o400 }]', SCRIPT, 0o755).mode, 0o400);
  assert.match(`${withFile('secrets: [f]', SCRIPT, 0o755).warnings}`, /cannot be executed/);
});

test('a deployed script becomes executable only when its tasks are replaced anyway', () => {
  const { web } = withFile('configs: [f]', SCRIPT, 0o644);
  const deployed = new Map([['app_web', web]]);
  const unchanged = withFile('configs: [f]', SCRIPT, 0o755, { deployed });
  assert.deepEqual(unchanged.web, web);
  const replaced = unchanged.deferred;
  assert.equal(withFile('configs: [f]', SCRIPT, 0o755, { deployed, replaced }).mode, 0o555);
});

test('only a private key that loses its private mode gets a warning', () => {
  assert.match(`${withFile('secrets: [f]', 'PRIVATE KEY', 0o600).warnings}`, /mode 0444/);
  for (const { warnings } of [
    withFile('secrets: [f]', 'password', 0o600),
    withFile('secrets: [f]', 'PRIVATE KEY', 0o644),
    withFile('secrets: [{ source: f, mode: 0o400 }]', 'PRIVATE KEY', 0o600),
  ])
    assert.deepEqual(warnings, []);
});

test("a template that is expanded gets a warning unless it is Swarm's", () => {
  const warningsOf = (value: string) => `${convertWeb(`environment: { A: '${value}' }`).warnings}`;
  assert.match(warningsOf('{{ "text" }}'), /expanded as a task template/);
  for (const value of ['{{.Task.Slot}}', '{{"{{"}} .Name }}', '{"a":{"b":1}}'])
    assert.equal(warningsOf(value), '');
});

test('health checks get a warning if they call each other', () => {
  const calling = (host: string) => `image: a, healthcheck: { test: 'curl http://${host}/' }`;
  const warningsOf = (last: string) =>
    convert(`services:
      a: { ${calling('b')}, container_name: first }
      b: { ${calling('c')} }
      c: { ${calling(last)} }
      d: { ${calling('a')} }`).warnings.join();
  assert.deepEqual(warningsOf('first').match(/(?<=services\.)\w/g), ['a', 'b', 'c']);
  for (const last of ['c', 'localhost']) assert.equal(warningsOf(last), '');
});

test("variables get a warning if they rely on Compose's addresses", () => {
  const warningsOf = (variable: string, keys = '') =>
    `${convertWeb(`environment: ['${variable}'], ${keys}`, { rest: '  proxy: { image: a }' }).warnings}`;
  assert.match(warningsOf('KAFKA_LISTENERS=PLAINTEXT://web:9092'), /cannot bind/);
  assert.equal(warningsOf('KAFKA_LISTENERS=PLAINTEXT://web:9092', 'hostname: web'), '');
  assert.match(warningsOf('TRUSTED_PROXIES=proxy'), /from a load balancer/);
  assert.match(warningsOf('TRUSTED_PROXIES=172.16.0.0/12'), /not in Docker's range/);
  for (const variable of [
    'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://web:9092',
    'LDAP_BIND_USER=web',
    'LISTEN=0.0.0.0',
    'TRUSTED_DOMAINS=web',
    'TRUSTED_PROXIES=172.16.0.0/12 10.0.0.0/8',
  ])
    assert.equal(warningsOf(variable), '', variable);
});

test('an upstream that names a task instead of its service gets a warning', () => {
  const warningsOf = (directive: string, alias = 'other') =>
    convert(
      JSON.stringify({
        services: {
          proxy: { image: 'a', configs: ['site'] },
          app: { image: 'a', hostname: 'backend', container_name: alias },
        },
        configs: { site: { content: directive } },
      }),
    ).warnings.join();
  for (const directive of ['proxy_pass http://backend:80;', 'server backend;'])
    assert.match(warningsOf(directive), /names backend.*write app there/);
  assert.equal(warningsOf('proxy_pass http://app;'), '');
  assert.equal(warningsOf('fastcgi_pass backend:9000;', 'backend'), '');
});
