import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NetworkRecords } from '../../../../netdriver/records/network-records.ts';
import { overlayPairing } from '../../../../netdriver/resolver/network-names.ts';
import { OverlayNames } from '../../../../netdriver/resolver/overlay-names.ts';
import { visibleTables } from '../../../../netdriver/resolver/view.ts';
import { StackNames } from '../../../../proto/gen/swarm/dns.ts';

test("the daemon's index finds a dependency that has only unready tasks", async () => {
  const records = new NetworkRecords({ silent: () => new Set(), dataPaths: () => new Map() });
  const names = new OverlayNames(
    { records, ingress: { version: () => 0, endpoints: () => [] } },
    'back',
  );
  const db = {
    name: 'app_db',
    aliases: ['db'],
    virtualIp: '10.0.1.2',
    slot: '1',
    disabled: true,
    ports: [],
  };
  await names.restore([
    {
      id: 'db',
      endpoints: [{ ip: '10.0.1.3', nodeId: 'node', names: [], unready: true, service: db }],
    },
  ]);
  const stack = StackNames.fromPartial({
    stack: 'app',
    services: [{ name: 'app_web', startsAfter: { services: ['app_db'] } }],
  });
  const askedBy = (service: string) =>
    visibleTables(
      { networks: [{ id: 'back', driver: 'overlay' }], stack, service },
      () => names.table(overlayPairing({ subnets: [] })),
      { name: 'db', type: 'A' },
    ).flatMap(({ addresses }) => addresses.get('db'));
  assert.deepEqual([askedBy('app_web'), askedBy('app_other')], [[db.virtualIp], []]);
});
