import assert from 'node:assert/strict';
import { test } from 'node:test';
import { optionSettings } from '../../../../common/workloads/options/labels.ts';
import { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { apiBench } from './bench.ts';

const PRIVILEGED = 'swarm.container.privileged';
const SHM_SIZE = 'swarm.container.shm-size';

const spec = (Labels: object, more = {}) => ({
  Name: 'web',
  TaskTemplate: { ContainerSpec: { Image: 'nginx', Labels } },
  ...more,
});

test('a label that an older release stored stays without effect until it is set anew', async () => {
  const { call, control } = await apiBench();
  const { ID } = (await call('POST', '/services/create', spec({}))).json;
  const container = { image: 'nginx', labels: { [PRIVILEGED]: 'true', [SHM_SIZE]: 'big' } };
  await control.store.update((tx) => {
    const service = tx.get('service', ID)!;
    const task = { runtime: { $case: 'container', container } } as const;
    tx.update('service', { ...service, spec: ServiceSpec.fromPartial({ ...service.spec, task }) });
  });
  const update = async (labels: object, query = '') => {
    const { Version } = (await call('GET', `/services/${ID}`)).json;
    const path = `/services/${ID}/update?version=${Version.Index}${query}`;
    const { status, json } = await call('POST', path, spec(labels));
    assert.equal(status, 200, JSON.stringify(json));
    const runtime = control.store.view((tx) => tx.get('service', ID)?.spec?.task?.runtime);
    return runtime?.$case === 'container' && optionSettings(runtime.container);
  };
  assert.deepEqual(await update(container.labels), {});
  const { Warnings } = (await call('GET', `/services/${ID}`)).json;
  assert.match(Warnings.join(), /swarm.container.privileged is ignored: an older release/);
  assert.deepEqual(await update({ ...container.labels, [SHM_SIZE]: '1k' }), { ShmSize: 1024 });
  assert.deepEqual(await update({}), {});
  assert.deepEqual(await update({}, '&rollback=previous'), { ShmSize: 1024 });
  await update({});
  assert.deepEqual(await update({ [PRIVILEGED]: 'true' }), { Privileged: true });
});

test('bad options are refused with the cause', async () => {
  const { call } = await apiBench();
  const refusal = async (labels: object, more = {}) => {
    const { status, json } = await call('POST', '/services/create', spec(labels, more));
    assert.equal(status, 400);
    return json.message;
  };
  assert.match(
    await refusal({ 'swarm.container.shm_size': '1g' }),
    /mean swarm.container.shm-size/,
  );
  assert.match(await refusal({ 'swarm.container.pid': 'hots' }), /container.pid: .*mean host/s);
  assert.match(await refusal({ 'swarm.devices': '/dev/a,'.repeat(1_025) }), /over the limit/);
  const EndpointSpec = { Ports: [{ TargetPort: 80 }] };
  assert.match(
    await refusal({ 'swarm.container.network-mode': 'none' }, { EndpointSpec }),
    /cannot have networks or published ports/,
  );
});
