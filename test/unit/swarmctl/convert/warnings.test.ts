import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convert, convertWeb } from './fixture.ts';

test('a project that behaves as under Compose gets no warning', () => {
  const { warnings } = convertWeb(
    `volumes: ['./a.conf:/a.conf:ro,z', './conf:/conf:ro'], expose: [80], attach: true`,
    { tree: { 'a.conf': 'a', 'conf/b': 'b' }, rest: 'networks: { default: { driver: bridge } }' },
  );
  assert.deepEqual(warnings, []);
});

test('a cause that several services share is one warning', () => {
  const service = '{ image: a, userns_mode: host, volumes: [./a.conf:/a.conf] }';
  const { warnings } = convert(`services: { a: ${service}, b: ${service} }`, {
    tree: { 'a.conf': 'a' },
  });
  assert.deepEqual(
    warnings.map((text) => /\(also (.*)\)$/.exec(text)?.[1]),
    ['services.b.userns_mode', 'services.b.volumes[0]'],
  );
});
