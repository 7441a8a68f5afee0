// Ansible compares what it reads with what it sent, and reports every difference as a change.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changesTasks } from '../../../../manager/model/services/dirty.ts';
import { VolumeStamp } from '../../../../proto/gen/swarm/volumes.ts';
import { type ApiBench, apiBench, setLevel } from './bench.ts';

const INT64_MAX = '9223372036854775807';
const UINT64_MAX = '18446744073709551615';

function postText({ app }: ApiBench, url: string, payload: string) {
  return app.inject({
    method: 'POST',
    url,
    payload,
    headers: { 'content-type': 'application/json' },
  });
}

const service = (
  forceUpdate: string,
) => `{"Name":"web","TaskTemplate":{"ForceUpdate":${forceUpdate},
  "ContainerSpec":{"Image":"web","Ulimits":[{"Name":"memlock","Soft":${INT64_MAX},"Hard":${INT64_MAX}}]},
  "Resources":{"Limits":{"MemoryBytes":1152921504606846976}},"RestartPolicy":{"Window":31536000000000001}},
  "UpdateConfig":{"Parallelism":${UINT64_MAX}}}`;

test('64-bit integers of a service come back digit for digit, and a change by one replaces tasks', async () => {
  const bench = await apiBench();
  await setLevel(bench, 4);
  const created = await postText(bench, '/services/create', service('17985469263267412'));
  assert.equal(created.statusCode, 201, created.body);
  const { Version } = (await bench.call('GET', '/services/web')).json;
  const url = `/services/web/update?version=${Version.Index}`;
  assert.equal((await postText(bench, url, service('17985469263267413'))).statusCode, 200);
  for (const path of ['/services', '/services/web']) {
    const { text } = await bench.call('GET', path);
    for (const field of [
      '"ForceUpdate":17985469263267413,',
      '"ForceUpdate":17985469263267412,',
      `"Soft":${INT64_MAX}}`,
      '"MemoryBytes":1152921504606846976}',
      '"Window":31536000000000001}',
      `"Parallelism":${UINT64_MAX},`,
    ]) {
      assert.ok(text.includes(field), `${field} in ${text}`);
    }
  }
  const [stored] = bench.control.store.view((tx) => [...tx.all('service')]);
  assert.ok(changesTasks(stored?.previousSpec, stored?.spec));
  const over = await postText(bench, '/services/create', service('18446744073709551616'));
  assert.match(over.body, /ForceUpdate must be an integer between 0 and 18446744073709551615/);
});

test('they are refused while a node would round them', async () => {
  const bench = await apiBench();
  await setLevel(bench, 3);
  const { body } = await postText(bench, '/services/create', service('17985469263267413'));
  assert.match(body, /an integer beyond 2\^53 requires feature level 4/);
});

test('a bind propagation and an unlimited Pids come back', async () => {
  const { call } = await apiBench();
  const Mounts = [
    { Type: 'bind', Source: '/a', Target: '/a', BindOptions: { Propagation: 'rprivate' } },
  ];
  const Resources = { Limits: { Pids: -1 } };
  await call('POST', '/services/create', {
    Name: 'web',
    TaskTemplate: { ContainerSpec: { Image: 'web', Mounts }, Resources },
  });
  const { TaskTemplate } = (await call('GET', '/services/web')).json.Spec;
  assert.deepEqual(
    [TaskTemplate.ContainerSpec.Mounts, TaskTemplate.Resources],
    [Mounts, Resources],
  );
});

test('creating a volume returns what inspect does', async () => {
  const { call, node } = await apiBench();
  Object.assign(node.engine.volumes, { stampOf: () => VolumeStamp.fromPartial({ id: 'd1' }) });
  const created = (await call('POST', '/volumes/create', { Name: 'db' })).json;
  assert.ok(created.Status);
  assert.deepEqual(created, (await call('GET', '/volumes/db')).json);
});
