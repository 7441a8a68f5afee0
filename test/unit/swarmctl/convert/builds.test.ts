import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readSecretFlag } from '../../../../swarmctl/images/secret-flag.ts';
import { convertWeb } from './fixture.ts';

const setup = {
  tree: { Dockerfile: 'FROM a', token: 'from file' },
  env: { KEY: 'from variable' },
  rest: 'secrets: { a: { file: token }, b: { environment: KEY }, c: { external: true } }',
};

test('a build secret is stored in the swarm only if a container uses it too', () => {
  const { builds, spec } = convertWeb(
    'build: { secrets: [a, { source: b, target: key }] }, secrets: [b]',
    setup,
  );
  assert.deepEqual(
    builds[0]?.secrets.map(({ data, id }) => `${id} ${data}`),
    ['a from file', 'key from variable'],
  );
  assert.deepEqual(
    spec.Secrets?.map(({ Name }) => Name),
    ['app_b'],
  );
});

test('unusable secrets and contexts are refused with the cause', () => {
  const cases = {
    'secrets: [c]': /external secret c/,
    'secrets: [{ source: a, target: ../a }]': /invalid build secret ID/,
    'additional_contexts: [x=absent]': /absent is not a directory/,
    'additional_contexts: ["x=service:web"]': /cycle/,
    'additional_contexts: ["x=https://example.com/a.git"]': /clone or download/,
    'additional_contexts: ["x=oci-layout://a"]': /swarmctl load/,
    'additional_contexts: ["x=docker-image://A B"]': /invalid/,
  };
  for (const [keys, cause] of Object.entries(cases))
    assert.throws(() => convertWeb(`build: { ${keys} }`, setup), cause);
});

test('--secret reads a variable in each spelling, and does not quote a mistake', () => {
  for (const flag of ['id=KEY', 'id=a,env=KEY', 'type=env,id=KEY', 'type=env,id=a,src=KEY'])
    assert.equal(`${readSecretFlag(flag, setup.env).data}`, 'from variable');
  for (const flag of ['canary', 'id=a,value=canary', 'id=a,env=canary', 'id=a,type=canary'])
    assert.throws(() => readSecretFlag(flag, {}), /^(?!.*canary).*secret/);
});
