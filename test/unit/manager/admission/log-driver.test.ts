import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceWarnings } from '../../../../manager/admission/stored-problems.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../proto/gen/swarm/control.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { nodeOfRelease } from '../../../support/releases.ts';
import { type Bench, CLUSTER_ID, controlBench, serviceSpec } from '../control-fixture.ts';

function logging(name: string, options: Record<string, string> = {}, service = 'web'): ServiceSpec {
  const spec = serviceSpec(service);
  assert.ok(spec.task);
  return { ...spec, task: { ...spec.task, logDriver: { name, options } } };
}

function update({ control, store }: Bench, id: string, spec: ServiceSpec) {
  const version = store.view((tx) => tx.get('service', id)?.meta?.version?.index) ?? 0;
  return control.updateService({
    serviceId: id,
    version: { index: version },
    spec,
    rollback: Rollback.NONE,
  });
}

function setDefault({ control, store }: Bench, name: string) {
  const { meta, spec } = store.view((tx) => tx.get('cluster', CLUSTER_ID)) ?? {};
  assert.ok(spec);
  const wanted = { ...spec, taskDefaults: { logDriver: { name, options: {} } } };
  const rotation = { workerJoinToken: false, managerJoinToken: false, managerUnlockKey: false };
  return control.updateCluster({ clusterId: '', version: meta?.version, spec: wanted, rotation });
}

test('a log driver or option that would fail every task is refused', async () => {
  const bench = await controlBench();
  const { id } = (
    await bench.control.createService({ spec: logging('local', { 'max-size': '1.5m' }) })
  ).service;
  for (const [name, options, error] of [
    ['splunk', {}, /no log driver named 'splunk'/],
    ['gelf', {}, /gelf-address is a required/],
    ['json-file', { 'max-size': 'big' }, /invalid max-size/],
    ['journald', { tag: '{{.Nope}}' }, /invalid log option tag/],
    ['', { colour: 'red' }, /unknown log opt 'colour'/],
  ] as const) {
    await assert.rejects(
      bench.control.createService({ spec: logging(name, options, 'other') }),
      error,
    );
    await assert.rejects(update(bench, id, logging(name, options)), error);
  }
  await assert.rejects(setDefault(bench, 'splunk'), /no log driver named 'splunk'/);
});

test('a service stored with an unknown log driver is reported, and can be updated', async () => {
  const bench = await controlBench();
  const { service } = await bench.control.createService({ spec: serviceSpec('web') });
  const spec = logging('splunk');
  await bench.store.batch([service], (tx) => tx.update('service', { ...service, spec }));
  assert.match(bench.store.view((tx) => serviceWarnings(tx, spec)).join(), /named 'splunk'/);
  await update(bench, service.id, spec);
  await update(bench, service.id, logging('journald'));
});

test('log drivers and sizes that a 0.1.0 node lacks are refused until it is upgraded', async () => {
  const bench = await controlBench();
  const old = nodeOfRelease('worker-1', '333c462d');
  await bench.store.batch([old], (tx) => tx.create('node', old));
  const { id } = (
    await bench.control.createService({ spec: logging('json-file', { 'max-size': '10m' }) })
  ).service;
  const needsUpgrade = /requires feature level 2 on all nodes: upgrade worker-1/;
  await assert.rejects(update(bench, id, logging('local')), needsUpgrade);
  await assert.rejects(
    update(bench, id, logging('json-file', { 'max-size': '1.5m' })),
    needsUpgrade,
  );
  await assert.rejects(setDefault(bench, 'journald'), needsUpgrade);
  await bench.control.removeNode({ nodeId: old.id, force: true });
  await update(bench, id, logging('local'));
});
