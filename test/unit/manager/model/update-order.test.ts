import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultOrderOf } from '../../../../manager/model/services/update-order.ts';
import { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_UpdateOrder as Order,
  PortConfig_PublishMode as PublishMode,
} from '../../../../proto/gen/swarm/types.ts';

const routed = { ports: [80] };
const orderOf = (fields: Parameters<typeof ServiceSpec.fromPartial>[0]): Order =>
  defaultOrderOf(ServiceSpec.fromPartial({ endpoint: { routed }, ...fields }));

test('a routed service starts first, unless its tasks must not overlap', () => {
  assert.equal(orderOf({}), Order.START_FIRST);
  assert.equal(orderOf({ endpoint: {} }), Order.STOP_FIRST);
  assert.equal(orderOf({ update: { order: Order.STOP_FIRST } }), Order.STOP_FIRST);
  const ports = [{ publishedPort: 22, publishMode: PublishMode.HOST }];
  assert.equal(orderOf({ endpoint: { routed, ports } }), Order.STOP_FIRST);
  for (const container of [{ mounts: [{ source: 'data' }] }, { enabledOptions: ['gpus'] }]) {
    assert.equal(
      orderOf({ task: { runtime: { $case: 'container', container } } }),
      Order.STOP_FIRST,
    );
  }
});
