import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonReader } from '../../../common/docker/json-reader.ts';
import { serviceSpecFromApi } from '../../../swarmd/api/convert/service-spec.ts';
import { stackChangeToApi } from '../../../swarmd/api/convert/stack-changes.ts';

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
