import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { containerCreateFromApi } from '../../../../swarmd/api/convert/engine/container-create.ts';
import { usageByType } from '../../../../swarmd/api/convert/engine/usage-by-type.ts';
import { apiBench } from './bench.ts';

async function benchWithContainer() {
  const bench = await apiBench();
  const body = { Image: 'alpine', Cmd: ['true'], HostConfig: { Annotations: { a: 'b' } } };
  await bench.call('POST', '/containers/create?name=one', body);
  return bench;
}

test('the image list counts containers from API 1.51 on', async () => {
  const { call } = await benchWithContainer();
  const counts = async (version: string) =>
    (await call('GET', `${version}/images/json`)).json.map(
      (image: { Containers: number }) => image.Containers,
    );
  assert.ok((await counts('')).every((count: number) => count === -1));
  assert.equal(Math.max(...(await counts('/v1.51'))), 1);
});

test('disk usage has totals by type from API 1.52 on', async () => {
  const { call } = await benchWithContainer();
  const usage = async (version: string, query = '') =>
    (await call('GET', `${version}/system/df?type=container${query}`)).json;
  assert.deepEqual(Object.keys(await usage('')), ['Containers']);
  assert.deepEqual(Object.keys(await usage('/v1.52')), ['Containers', 'ContainerUsage']);
  assert.deepEqual(Object.keys(await usage('/v1.53')), ['ContainerUsage']);
  assert.equal((await usage('/v1.53')).ContainerUsage.Items, undefined);
  const verbose = await usage('/v1.52', '&verbose=1');
  assert.deepEqual(
    [verbose.Containers, verbose.ContainerUsage.Items[0].Names],
    [undefined, ['/one']],
  );
});

test('what an unused image shares with others is not reclaimable', () => {
  const Images = [
    { Containers: 1, Size: 30, SharedSize: 20 },
    { Containers: 0, Size: 25, SharedSize: 20 },
  ];
  assert.deepEqual(usageByType({ Images, LayersSize: 35 }, false)['ImageUsage'], {
    ActiveCount: 1,
    TotalCount: 2,
    Reclaimable: 5,
    TotalSize: 35,
  });
});

test('stats name the operating system from API 1.52 on', async () => {
  const { call } = await benchWithContainer();
  await call('POST', '/containers/one/start');
  const path = '/containers/one/stats?stream=0&one-shot=1';
  assert.equal((await call('GET', `/v1.51${path}`)).json.os_type, undefined);
  assert.equal((await call('GET', `/v1.52${path}`)).json.os_type, 'linux');
});

test('containers are filtered by annotation', async () => {
  const { call } = await benchWithContainer();
  const count = async (value: string) =>
    (await call('GET', `/v1.56/containers/json?all=1&filters={"annotation":["${value}"]}`)).json
      .length;
  assert.deepEqual([await count('a'), await count('a=b'), await count('a=c')], [1, 1, 0]);
});

test('NetworkDisabled overrides every network, and Umask is passed on', () => {
  const { HostConfig, NetworkingConfig } = containerCreateFromApi(
    new JsonReader({
      Image: 'alpine',
      NetworkDisabled: true,
      HostConfig: { NetworkMode: 'host', Umask: 0o27 },
      NetworkingConfig: { EndpointsConfig: { lan: {} } },
    }),
  );
  assert.deepEqual(
    [HostConfig, NetworkingConfig],
    [{ NetworkMode: 'none', Umask: 0o27 }, undefined],
  );
});
