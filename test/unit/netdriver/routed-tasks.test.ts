import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Listeners } from '../../../common/async/listeners.ts';
import { IngressRoutedTasks } from '../../../netdriver/ingress/routed-tasks.ts';
import type { Overlay } from '../../../netdriver/overlay/overlay.ts';
import { endpointOf } from '../../../netdriver/records/endpoint.ts';
import { NetworkRecords } from '../../../netdriver/records/network-records.ts';
import { EndpointGrant, EndpointRecord } from '../../../proto/gen/swarm/gossip.ts';
import { ingressNetwork } from './support/builders.ts';

class World {
  silent: ReadonlySet<string> = new Set();
  readonly ingress = { network: ingressNetwork, settled: false };
  readonly synced = new Listeners();
  readonly records = new NetworkRecords({ silent: () => this.silent, dataPaths: () => new Map() });
  readonly tasks = new IngressRoutedTasks({
    kernel: { netnsPath: (name) => name },
    overlays: {
      ingress: this.ingress as Overlay,
      onIngressChange: (listener) => this.synced.add(listener),
    },
    records: { of: () => this.records },
  });

  announce(id: string, host: number, state: Partial<EndpointRecord> = {}): void {
    const service = {
      id,
      name: id,
      taskName: `${id}.${host}.task`,
      routedPorts: [{ targetPort: 80, dialPort: 81 }],
    };
    const grant = EndpointGrant.fromPartial({
      taskId: `task${host}`,
      address: `10.0.0.${host}`,
      service,
    });
    const [stored] = this.records.change([
      { table: 'endpoints', owner: `node${host}`, key: id, value: Buffer.alloc(1) },
    ]);
    this.records.admit(stored!, endpointOf(grant, EndpointRecord.fromPartial(state)));
    this.synced.emit();
  }
}

test('starting and draining tasks are not ready, nor those of a dead node', () => {
  const world = new World();
  world.announce('web', 2);
  world.announce('web', 3, { serviceStarting: true });
  world.announce('web', 4, { serviceDisabled: true });
  world.announce('web', 5);
  world.silent = new Set(['node5']);
  assert.deepEqual(
    world.tasks.of('web').filter(({ isReady }) => isReady),
    [{ taskId: 'task2', address: '10.0.0.2', ports: new Map([[80, 81]]), isReady: true }],
  );
});

test('listeners hear of the changed services only, and of the end of the first sync', () => {
  const world = new World();
  world.announce('web', 2);
  const heard: unknown[] = [];
  world.tasks.onChange((ids) => heard.push(ids ? [...ids] : world.tasks.isComplete()));
  world.synced.emit();
  world.announce('api', 3);
  world.silent = new Set(['node2']);
  world.synced.emit();
  world.ingress.settled = true;
  world.synced.emit();
  assert.deepEqual(heard, [['api'], ['web'], true]);
});
