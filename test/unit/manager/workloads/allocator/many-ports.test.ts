import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withSettledPorts } from '../../../../../manager/admission/service/admit.ts';
import { allocatePorts } from '../../../../../manager/workloads/allocator/ports.ts';
import { Service } from '../../../../../proto/gen/swarm/objects.ts';
import { EndpointSpec, ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import {
  PortConfig_PublishMode as Mode,
  PortConfig,
} from '../../../../../proto/gen/swarm/types.ts';
import { localStore } from '../../../../support/local-store.ts';

/** How often an update of a service reads a port, beside another service that has the same ones. */
async function readsOfUpdate(count: number, fields: (i: number) => Partial<PortConfig>) {
  let reads = 0;
  const ports = Array.from({ length: count }, (_, i) => {
    const port = PortConfig.fromPartial({ targetPort: i + 1, ...fields(i) });
    const get = (target: PortConfig, key: keyof PortConfig) => {
      reads++;
      return target[key];
    };
    return new Proxy(port, { get });
  });
  const spec = {
    ...ServiceSpec.fromPartial({}),
    endpoint: { ...EndpointSpec.fromPartial({}), ports },
  };
  const service = (id: string) => ({
    ...Service.fromPartial({ id }),
    spec,
    endpoint: { spec: spec.endpoint, ports, virtualIps: [] },
  });
  const { store } = localStore();
  await store.update((tx) => tx.create('service', service('other')));
  reads = 0;
  withSettledPorts(spec, spec);
  assert.equal(store.view((tx) => allocatePorts(tx, service('web'))).length, count);
  return reads;
}

const KINDS = {
  'host ports': (i: number) => ({ publishMode: Mode.HOST, publishedPort: i + 1 }),
  'ports that the swarm chooses': () => ({}),
};

for (const [kind, fields] of Object.entries(KINDS)) {
  test(`the work on ${kind} is linear`, async () => {
    const [few, more] = [await readsOfUpdate(100, fields), await readsOfUpdate(400, fields)];
    assert.ok(more <= 4.1 * few, `${few} reads for 100 ports, ${more} for 400`);
  });
}
