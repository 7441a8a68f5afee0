import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { serviceSpecFromApi } from '../../../../swarmd/api/convert/services/service-spec.ts';
import {
  stackChangeToApi,
  withNewSpecs,
} from '../../../../swarmd/api/convert/stacks/stack-changes.ts';

function specOf(version: number) {
  const canary = `canary${version}`;
  const VolumeOptions = { DriverConfig: { Name: 'local', Options: { o: canary } } };
  const ContainerSpec = {
    Image: `web:${version}`,
    Env: ['SAME=canary', `PASSWORD=${canary}`, ...(version > 1 ? ['NEW=canary'] : [])],
    Mounts: [{ Type: 'volume', Source: 'data', Target: '/data', VolumeOptions }],
  };
  const TaskTemplate = { ContainerSpec, LogDriver: { Name: 'splunk', Options: { token: canary } } };
  const fields = {
    Mode: { Replicated: { Replicas: version } },
    UpdateConfig: { Delay: version * 1e9 },
  };
  return serviceSpecFromApi(new JsonReader({ Name: 'web', TaskTemplate, ...fields }));
}

test('a change names the API fields, marks those that restart, and hides possible credentials', () => {
  const change = { kind: 'service', name: 'web', action: 'update', restarts: true };
  const { Fields = [] } = stackChangeToApi({ ...change, before: specOf(1), after: specOf(2) });
  assert.deepEqual(
    Fields.map(
      ({ Path, From, To, Restarts }) => `${Path} ${From} ${To}${Restarts ? ' !' : ''}`,
    ).sort(),
    [
      'Mode.Replicated.Replicas 1 2',
      'TaskTemplate.ContainerSpec.Env.NEW undefined (hidden) !',
      'TaskTemplate.ContainerSpec.Env.PASSWORD (hidden) (hidden) !',
      'TaskTemplate.ContainerSpec.Image web:1 web:2 !',
      'TaskTemplate.ContainerSpec.Mounts[/data].VolumeOptions.DriverConfig.Options.o (hidden) (hidden) !',
      'TaskTemplate.LogDriver.Options.token (hidden) (hidden) !',
      'UpdateConfig.Delay 1s 2s',
    ],
  );
});

test('a dry run lists the fields of a new service, without its credentials', () => {
  const created = { kind: 'service', name: 'web', action: 'create', restarts: false };
  const changes = withNewSpecs([created], [StackService.fromPartial({ spec: specOf(1) })]);
  const fields = changes.flatMap((change) => stackChangeToApi(change).Fields ?? []);
  const image = fields.find(({ Path }) => Path === 'TaskTemplate.ContainerSpec.Image');
  assert.deepEqual(image, { Path: 'TaskTemplate.ContainerSpec.Image', To: 'web:1' });
  assert.doesNotMatch(JSON.stringify(fields), /canary/);
});

test('each changed route is a field, in place of the label', () => {
  const routed = (label: string) =>
    serviceSpecFromApi(new JsonReader({ Name: 'web', Labels: { 'swarm.routes': label } }));
  const { Fields } = stackChangeToApi({
    kind: 'service',
    name: 'web',
    action: 'update',
    restarts: false,
    before: routed('same.test:80 a.test:80 old.test:80'),
    after: routed('a.test:81 a.test/new:80 host=same.test,port=80'),
  });
  assert.deepEqual(Fields, [
    { Path: 'Route[a.test]', From: 'a.test:80', To: 'a.test:81' },
    { Path: 'Route[old.test]', From: 'old.test:80' },
    { Path: 'Route[a.test/new]', To: 'a.test/new:80' },
  ]);
});
