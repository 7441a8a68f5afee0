import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StackSpec } from '../../../common/api/stacks/stack.ts';
import { diffSpecs } from '../../../common/workloads/spec-diff.ts';
import { composeFile } from '../../../dashboard/compose/index.ts';
import { convert } from '../swarmctl/convert/fixture.ts';
import { SAMPLE_TREE, SAMPLES } from '../swarmctl/convert/key-samples.ts';

function fileOf(spec: StackSpec, stack = 'app'): string {
  const names = (files: StackSpec['Secrets']) => files.map(({ Name }) => Name);
  const files = { Secrets: names(spec.Secrets), Configs: names(spec.Configs) };
  return composeFile(stack, { ...spec, ...files, Revision: 1 });
}

test('a revision reads like the file that it came from', () => {
  const file = `name: app
services:
  db:
    image: postgres:17
    environment:
      PASSWORD: pa$$word
      TLS: "no"
    volumes:
      - data:/data
    secrets:
      - key
  web:
    image: web:2
    command: [gunicorn, app.wsgi]
    ports:
      - "22:22"
    depends_on:
      db:
        condition: service_started
    x-routes:
      - shop.example.com:8000
volumes:
  data:
    x-writers: many
    x-backup:
      target: offsite
      keep:
        daily: 7
secrets:
  key:
    name: app_key
    external: true
`;
  // A deploy adds its defaults under `deploy`.
  assert.equal(fileOf(convert(file).spec).replace(/^ {4}deploy:\n( {6}.*\n)+/gm, ''), file);
});

test('deploying the shown file gives the same services, for every Compose key', () => {
  const differences = SAMPLES.flatMap((sample, index) => {
    const { spec } = convert(JSON.stringify(sample), { tree: SAMPLE_TREE, env: { A: 'a' } });
    const again = convert(fileOf(spec, 'name' in sample ? `${sample.name}` : 'app')).spec;
    const comparable = ({ Services, Networks }: StackSpec) =>
      Object.fromEntries([
        ...Services.map(({ LiteralLabels: _, ...service }) => [service.Key, service]),
        ...Networks.map((network) => [network.Name, network]),
      ]);
    const isReordered = (a: unknown, b: unknown) =>
      `${[a].flat().sort()}` === `${[b].flat().sort()}`;
    return diffSpecs(comparable(spec), comparable(again))
      .filter(({ path, from, to }) => !(path.endsWith('.Aliases') && isReordered(from, to)))
      .map((change) => `sample ${index}: ${JSON.stringify(change)}`);
  });
  assert.deepEqual(differences, []);
});
