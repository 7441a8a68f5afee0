import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceWarnings } from '../../../../../manager/admission/stored-problems.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../../../proto/gen/swarm/objects.ts';
import { SecretSpec, ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import {
  PortConfig_PublishMode,
  UpdateStatus_UpdateState,
} from '../../../../../proto/gen/swarm/types.ts';
import { addPredefined, controlBench, networkSpec, serviceSpec } from '../../control-fixture.ts';

const published = (port: number) => ({
  endpoint: { ports: [{ targetPort: 80, publishedPort: port }] },
});
const versionOf = (service: Service) => service.meta?.version?.index ?? -1;

/** A changed spec: another image. */
const reimaged = (spec: ServiceSpec | undefined, image: string) =>
  ServiceSpec.fromPartial({
    ...spec,
    task: { ...spec?.task, runtime: { $case: 'container', container: { image } } },
  });

test('a service is made with its virtual IP and port', async () => {
  const { control, store } = await controlBench();
  const { service } = await control.createService({ spec: serviceSpec('web', published(8080)) });
  assert.match(service.id, /^[0-9a-z]{25}$/);
  assert.equal(service.specVersion?.index, 0);
  assert.equal(service.endpoint?.ports[0]?.publishedPort, 8080);
  assert.equal(service.endpoint?.virtualIps.length, 1);
  assert.deepEqual(
    store.view((tx) => tx.get('service', service.id)),
    service,
  );
  assert(versionOf(service) > 0);
});

test('a taken name is refused, in any case', async () => {
  const { control } = await controlBench();
  await control.createService({ spec: serviceSpec('web') });
  await assert.rejects(control.createService({ spec: serviceSpec('WEB') }), {
    code: 'SWM_CONFLICT',
    message: 'name conflicts with an existing object: service WEB already exists',
  });
});

test('a taken port is refused, and leaves nothing behind', async () => {
  const { control, store } = await controlBench();
  const { service: web } = await control.createService({
    spec: serviceSpec('web', published(8080)),
  });
  await assert.rejects(control.createService({ spec: serviceSpec('two', published(8080)) }), {
    code: 'SWM_INVALID_ARGUMENT',
    message: `port '8080' is already in use by service 'web' (${web.id}) as an ingress port`,
  });
  assert.equal(
    store.view((tx) => tx.count('service')),
    1,
  );
});

test('networks are named by id after that, whatever the client wrote', async () => {
  const { control } = await controlBench();
  const { network: net } = await control.createNetwork({ spec: networkSpec('net') });
  const spec = serviceSpec('web', {
    task: { ...serviceSpec('').task, networks: [{ target: 'net' }] },
  });
  const { service } = await control.createService({ spec });
  assert.equal(service.spec?.task?.networks[0]?.target, net.id);
  assert.equal(service.endpoint?.virtualIps[0]?.networkId, net.id);
});

test('one network by id and by name is refused', async () => {
  const { control } = await controlBench();
  const { network: net } = await control.createNetwork({ spec: networkSpec('net') });
  const networks = [{ target: 'net' }, { target: net.id }];
  const spec = serviceSpec('web', { task: { ...serviceSpec('').task, networks } });
  await assert.rejects(control.createService({ spec }), {
    message: 'the service is attached to the same network twice',
  });
});

test('unknown and forbidden networks are refused', async () => {
  const { control } = await controlBench();
  const on = (target: string) =>
    control.createService({
      spec: serviceSpec('web', { task: { ...serviceSpec('').task, networks: [{ target }] } }),
    });
  await assert.rejects(on('nope'), { code: 'SWM_NOT_FOUND', message: 'network nope not found' });
  await assert.rejects(on('ingress'), {
    message: 'Service cannot be explicitly attached to the ingress network "ingress"',
  });
});

test('the networks of each node serve services, with what they can do', async () => {
  const bench = await controlBench();
  const { control } = bench;
  await control.createNetwork({ spec: networkSpec('net') });
  for (const name of ['host', 'bridge']) await addPredefined(bench, name);
  let count = 0;
  const on = (
    targets: string[],
    port?: [target: number, published: number, mode: 'HOST' | 'INGRESS'],
  ) => {
    const networks = targets.map((target) => ({ target }));
    const [targetPort = 0, publishedPort = 0, mode = 'HOST'] = port ?? [];
    const ports = [{ targetPort, publishedPort, publishMode: PortConfig_PublishMode[mode] }];
    const task = { ...serviceSpec('').task, networks };
    count += 1;
    return control.createService({
      spec: serviceSpec(`web-${count}`, { task, endpoint: port ? { ports } : {} }),
    });
  };
  const { id, spec, endpoint, meta } = (await on(['host'], [80, 80, 'HOST'])).service;
  assert.deepEqual([spec?.task?.networks[0]?.target, endpoint?.virtualIps], ['host-id', []]);
  await on(['host'], [81, 0, 'HOST']);
  const { service: both } = await on(['bridge', 'net'], [80, 8080, 'INGRESS']);
  assert.equal(both.endpoint?.virtualIps.length, 2);

  const refused = (message: string) => ({ code: 'SWM_INVALID_ARGUMENT', message });
  const mixed = 'a service on the host network cannot also be attached to network net';
  await assert.rejects(on(['host', 'net']), refused(mixed));
  await assert.rejects(
    on(['host'], [82, 82, 'INGRESS']),
    refused('port 82 cannot be published in ingress mode by a service on the host network'),
  );
  await assert.rejects(
    on(['host'], [82, 8082, 'HOST']),
    refused('port 82 cannot be published as 8082 by a service on the host network'),
  );
  const named = { ...serviceSpec('').task, networks: [{ target: 'host', aliases: ['x'] }] };
  const { service: aliased } = await control.createService({
    spec: serviceSpec('named', { task: named }),
  });
  const warnings = bench.store.view((tx) => serviceWarnings(tx, aliased.spec));
  assert.match(`${warnings}`, /^Aliases on network host are ignored/);

  const moved = (...targets: string[]) => {
    const networks = targets.map((target) => ({ target }));
    return ServiceSpec.fromPartial({ ...spec, task: { ...spec?.task, networks } } as object);
  };
  const version = meta?.version?.index ?? 0;
  await assert.rejects(
    control.updateService({
      serviceId: id,
      version: { index: version },
      spec: moved('host', 'net'),
      rollback: Rollback.NONE,
    }),
    refused(mixed),
  );
  const { service: updated } = await control.updateService({
    serviceId: id,
    version: { index: version },
    spec: moved('net'),
    rollback: Rollback.NONE,
  });
  assert.equal(updated.endpoint?.virtualIps.length, 1);
});

test('secrets must exist by id and name', async () => {
  const { control } = await controlBench();
  const spec = SecretSpec.fromPartial({ annotations: { name: 'key' }, data: Buffer.from('x') });
  const { id } = (await control.createSecret({ spec })).secret;
  const using = (secretId: string, secretName: string) => {
    const secrets = [{ secretId, secretName, file: { name: 'key' } }];
    const container = { image: 'busybox', secrets };
    const task = { runtime: { $case: 'container' as const, container } };
    return control.createService({ spec: serviceSpec(`web-${secretName}`, { task }) });
  };
  await using(id, 'key');
  await assert.rejects(using(id, 'other'), { message: 'secret not found: other' });
  await assert.rejects(using('unknown', 'key'), { message: 'secret not found: key' });
});

test('clients that do not know of the addresses of a port leave them as they are', async () => {
  const { control } = await controlBench();
  const on = (names?: string[], publishedPort = 80) => ({
    endpoint: {
      ports: [
        {
          targetPort: 80,
          publishedPort,
          ...(names ? { publishMode: PortConfig_PublishMode.INGRESS_ON, on: { names } } : {}),
        },
      ],
    },
  });
  let { service } = await control.createService({ spec: serviceSpec('web', on(['10.9.0.1'])) });
  const updated = async (ports: ReturnType<typeof on>) => {
    const spec = serviceSpec('web', ports);
    service = (
      await control.updateService({
        serviceId: service.id,
        version: { index: versionOf(service) },
        spec,
        rollback: Rollback.NONE,
      })
    ).service;
    const [port] = service.endpoint?.ports ?? [];
    return [port?.publishMode, port?.on?.names];
  };
  const { INGRESS, INGRESS_ON } = PortConfig_PublishMode;
  assert.deepEqual(await updated(on()), [INGRESS_ON, ['10.9.0.1']]);
  assert.deepEqual(await updated(on(['10.9.0.2'])), [INGRESS_ON, ['10.9.0.2']]);
  assert.deepEqual(await updated(on([])), [INGRESS, undefined]);
  assert.deepEqual(await updated(on()), [INGRESS, undefined]);
  await assert.rejects(updated(on(['0.0.0.0'])), {
    message:
      'port 80 cannot be published on "0.0.0.0": it is not a valid node address or interface name',
  });
});

test('ingress ports need an ingress network', async () => {
  const { control, store } = await controlBench();
  const [ingress] = store.view((tx) => tx.find('network', { name: 'ingress' }));
  await control.removeNetwork({ id: ingress?.id ?? '' });
  await assert.rejects(control.createService({ spec: serviceSpec('web', published(80)) }), {
    code: 'SWM_FAILED_PRECONDITION',
    message: 'service needs ingress network, but no ingress network is present',
  });
});

test('an update keeps the spec before and counts versions', async () => {
  const { control } = await controlBench();
  const { service: first } = await control.createService({ spec: serviceSpec('web') });
  const { service: second } = await control.updateService({
    serviceId: first.id,
    version: { index: versionOf(first) },
    spec: reimaged(first.spec, 'busybox:2'),
    rollback: Rollback.NONE,
  });
  assert.deepEqual(second.previousSpec, first.spec);
  assert.equal(second.specVersion?.index, versionOf(first));
  assert.equal(second.previousSpecVersion?.index, 0);
  assert(versionOf(second) > versionOf(first));
});

test('an update of an old version is refused', async () => {
  const { control } = await controlBench();
  const { service: first } = await control.createService({ spec: serviceSpec('web') });
  await control.updateService({
    serviceId: first.id,
    version: { index: versionOf(first) },
    spec: reimaged(first.spec, 'a'),
    rollback: Rollback.NONE,
  });
  await assert.rejects(
    control.updateService({
      serviceId: first.id,
      version: { index: versionOf(first) },
      spec: reimaged(first.spec, 'b'),
      rollback: Rollback.NONE,
    }),
    { code: 'SWM_OUT_OF_SEQUENCE', message: 'update out of sequence' },
  );
});

test('an update of what was read before the swarm rolled back is refused', async () => {
  const { control, store } = await controlBench();
  const { service: first } = await control.createService({ spec: serviceSpec('web') });
  const spec = reimaged(first.spec, 'busybox:2');
  const { service: second } = await control.updateService({
    serviceId: first.id,
    version: { index: versionOf(first) },
    spec,
    rollback: Rollback.NONE,
  });
  await store.update((tx) => {
    const service = tx.get('service', first.id) as Service;
    tx.update('service', { ...service, spec: service.previousSpec, previousSpec: undefined });
  });
  await assert.rejects(
    control.updateService({
      serviceId: first.id,
      version: { index: versionOf(second) },
      spec,
      rollback: Rollback.NONE,
    }),
    {
      code: 'SWM_OUT_OF_SEQUENCE',
    },
  );
});

test('a rollback swaps the specs, and needs one before', async () => {
  const { control } = await controlBench();
  const { service: first } = await control.createService({ spec: serviceSpec('web') });
  const back = (service: Service) =>
    control.updateService({
      serviceId: service.id,
      version: { index: versionOf(service) },
      spec: service.spec as ServiceSpec,
      rollback: Rollback.PREVIOUS,
    });
  await assert.rejects(back(first), {
    code: 'SWM_FAILED_PRECONDITION',
    message: `service ${first.id} does not have a previous spec`,
  });
  const spec = reimaged(first.spec, 'busybox:2');
  const { service: second } = await control.updateService({
    serviceId: first.id,
    version: { index: versionOf(first) },
    spec,
    rollback: Rollback.NONE,
  });
  const { service: third } = await back(second);
  assert.deepEqual(third.spec, first.spec);
  assert.deepEqual(third.previousSpec, second.spec);
  assert.equal(third.updateStatus?.state, UpdateStatus_UpdateState.ROLLBACK_STARTED);
  assert.equal(third.updateStatus?.message, 'manually requested rollback');
});

test('name and mode are for ever', async () => {
  const { control } = await controlBench();
  const { service } = await control.createService({ spec: serviceSpec('web') });
  const change = (spec: ServiceSpec) =>
    control.updateService({
      serviceId: service.id,
      version: { index: versionOf(service) },
      spec,
      rollback: Rollback.NONE,
    });
  await assert.rejects(change(serviceSpec('other')), {
    code: 'SWM_NOT_IMPLEMENTED',
    message: 'renaming services is not supported',
  });
  await assert.rejects(change(serviceSpec('web', { mode: { $case: 'global', global: {} } })), {
    code: 'SWM_NOT_IMPLEMENTED',
    message: 'service mode change is not allowed',
  });
});

test('a job runs again with every update', async () => {
  const { control } = await controlBench();
  const mode = { $case: 'replicatedJob' as const, replicatedJob: { totalCompletions: 1 } };
  const { service: job } = await control.createService({ spec: serviceSpec('job', { mode }) });
  assert.equal(job.jobStatus?.jobIteration?.index, 0);
  const spec = job.spec as ServiceSpec;
  const { service: again } = await control.updateService({
    serviceId: job.id,
    version: { index: versionOf(job) },
    spec,
    rollback: Rollback.NONE,
  });
  assert.equal(again.jobStatus?.jobIteration?.index, 1);
});

test('what is not there cannot be changed or removed', async () => {
  const { control } = await controlBench();
  const missing = { code: 'SWM_NOT_FOUND', message: 'service x not found' };
  await assert.rejects(
    control.updateService({
      serviceId: 'x',
      version: { index: 1 },
      spec: serviceSpec('web'),
      rollback: Rollback.NONE,
    }),
    missing,
  );
  await assert.rejects(control.removeService({ id: 'x' }), missing);
});
