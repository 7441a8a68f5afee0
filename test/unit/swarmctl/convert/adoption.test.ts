import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { serviceSpecFromApi } from '../../../../swarmd/api/convert/services/service-spec.ts';
import { convert, specOf } from './fixture.ts';

const read = (name: string) => readFileSync(`test/unit/swarmctl/convert/testdata/${name}`, 'utf8');
const yaml = `name: shop\n${read('compose.yaml')}`;
const tree = { 'site.conf': read('site.conf') };
/** Written by record-docker.ts, with the Docker CLI 28.2.2. The managers fill in the IDs. */
const docker = JSON.parse(read('expected.json'), (key, value) =>
  /^(Secret|Config)ID$/.test(key) ? undefined : value,
) as {
  services: (ServiceSpec & { Name: string })[];
  networks: object[];
  secrets: object[];
  configs: object[];
};

/** The spec as a manager stores it. Our update defaults differ, and restart nothing. */
function stored(spec: ServiceSpec, { UpdateConfig }: ServiceSpec) {
  const { update, rollback, ...rest } = serviceSpecFromApi(
    new JsonReader(JSON.parse(JSON.stringify(spec))),
  );
  return UpdateConfig ? { ...rest, update, rollback } : rest;
}

test('services equal those of docker stack deploy', () => {
  const conversion = convert(yaml, { tree });
  assert.deepEqual(
    conversion.spec.Services.map(({ Spec }) => Spec.Name),
    docker.services.map(({ Name }) => Name),
  );
  for (const sent of docker.services.filter(({ Name }) => Name !== 'shop_spelling')) {
    assert.deepEqual(
      stored(specOf(conversion, sent.Name.slice('shop_'.length)), sent),
      stored(sent, sent),
    );
  }
});

test('a deployed service keeps its spelling, its order of ports and its bind mounts', () => {
  const services = docker.services.map((spec) => ({
    ...spec,
    EndpointSpec: {
      ...spec.EndpointSpec,
      Ports: spec.EndpointSpec?.Ports?.toReversed().map((port) => ({
        ...port,
        Protocol: port.Protocol ?? 'tcp',
      })),
    },
  }));
  const deployed = new Map(services.map((spec) => [spec.Name, spec]));
  const conversion = convert(yaml, { tree, deployed });
  for (const sent of services) {
    assert.deepEqual(
      stored(specOf(conversion, sent.Name.slice('shop_'.length)), sent),
      stored(sent, sent),
    );
  }
});

test('converting again over our own services changes nothing', () => {
  const { spec } = convert(yaml, { tree });
  const deployed = new Map(spec.Services.map(({ Spec }) => [Spec.Name ?? '', Spec]));
  assert.deepEqual(convert(yaml, { tree, deployed }).spec, spec);
});

test('networks, secrets and configs equal those of docker stack deploy', () => {
  const { spec } = convert(yaml, { tree });
  const withoutDefaults = JSON.stringify(
    docker.networks,
    (key, value) => value || (key === 'encrypted' ? value : undefined),
  );
  assert.deepEqual(spec.Networks, JSON.parse(withoutDefaults));
  assert.deepEqual(spec.Secrets, docker.secrets);
  assert.deepEqual(
    spec.Configs.filter(({ Name }) => !Name.startsWith('shop_site-conf')),
    docker.configs,
  );
});
