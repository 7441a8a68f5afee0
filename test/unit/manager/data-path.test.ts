import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MTU_OPTION } from '../../../common/docker/networks/network-options.ts';
import { admitDataPath } from '../../../manager/admission/data-path.ts';
import {
  dataPathStatus,
  dataPathWarnings,
} from '../../../manager/health/findings/nodes/data-path.ts';
import { advanceDataPath, isSwitching } from '../../../manager/model/networks/data-path.ts';
import { checkCanEncrypt } from '../../../manager/nodes/dispatcher/reports/data-path-condition.ts';
import { mayLead } from '../../../manager/store/index-keys.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import { DataPathObstacle, DataPathReport } from '../../../proto/gen/swarm/data_path.ts';
import { Cluster, Network, Node } from '../../../proto/gen/swarm/objects.ts';
import { type NodeDescription, NodeState } from '../../../proto/gen/swarm/types.ts';
import fc from '../../support/fast-check.ts';

type Description = Parameters<typeof NodeDescription.fromPartial>[0];

function node(id: string, description: Description = {}, state = NodeState.READY): Node {
  const own = {
    hostname: id,
    gossipPeerId: id,
    engine: { engineVersion: '0.4.0' },
    featureLevel: 4,
    wireguardKey: Buffer.alloc(32),
  };
  return Node.fromPartial({ id, status: { state }, description: { ...own, ...description } });
}

function world(nodes: Node[], network: Network[] = []) {
  const objects = {
    node: nodes,
    network,
    cluster: [Cluster.fromPartial({ id: 'c', spec: {}, vxlanUdpPort: 4789 })],
  };
  type Kind = keyof typeof objects;
  const tx = {
    all: (kind: Kind) => objects[kind],
    find: () => nodes.filter(mayLead),
    get: (kind: Kind, id: string) => objects[kind].find((one) => one.id === id),
  } as unknown as ReadTx;
  const cluster = () => objects.cluster[0] as Cluster;
  const change = (part: Partial<Cluster>) => {
    objects.cluster = [{ ...cluster(), ...part }];
  };
  return {
    tx,
    cluster,
    ask: (dataPath: { isFiltered?: boolean; isEncrypted?: boolean }) => {
      const { spec } = cluster();
      change({ spec: spec && { ...spec, dataPath: admitDataPath(tx, spec.dataPath, dataPath) } });
    },
    advance: () => change({ dataPath: advanceDataPath(tx, cluster()) ?? cluster().dataPath }),
    report: (index: number, report: Partial<DataPathReport> = {}) => {
      const serial = cluster().dataPath?.serial ?? 0;
      const dataPathReport = DataPathReport.fromPartial({ serial, ...report });
      nodes[index] = { ...(nodes[index] as Node), dataPathReport };
    },
  };
}

test('nodes are never more than one stage apart, and reach any target', () => {
  const action = fc.oneof(
    fc.record({ isFiltered: fc.boolean(), isEncrypted: fc.boolean() }),
    fc.constant('advance' as const),
    fc.constant('advance' as const),
    fc.nat(2),
    fc.nat(2),
  );
  fc.assert(
    fc.property(fc.array(action, { maxLength: 200, size: 'max' }), (actions) => {
      const swarm = world(['a', 'b', 'c'].map((id) => node(id)));
      const applied = [0, 0, 0];
      const settle = Array(8).fill([0, 1, 2, 'advance']).flat() as typeof actions;
      for (const one of [...actions, ...settle]) {
        if (one === 'advance') swarm.advance();
        else if (typeof one === 'object') swarm.ask(one);
        else {
          applied[one] = swarm.cluster().dataPath?.mode?.encryption ?? 0;
          swarm.report(one);
        }
        assert.ok(Math.max(...applied) - Math.min(...applied) <= 1, `${applied}`);
        const { Encryption } = dataPathStatus(swarm.tx, swarm.cluster());
        if (Encryption === 'on') assert.deepEqual(applied, [3, 3, 3]);
      }
      const { isEncrypted, isFiltered } = swarm.cluster().spec?.dataPath ?? {};
      assert.ok(!isSwitching(swarm.cluster()));
      assert.deepEqual(dataPathStatus(swarm.tx, swarm.cluster()), {
        Filter: isFiltered ? 'enforce' : 'report',
        Encryption: isEncrypted ? 'on' : 'off',
      });
    }),
  );
});

test('a blocked port holds the switch up and can be cancelled; a node that is down does not', () => {
  const swarm = world([node('a'), node('b'), node('gone', {}, NodeState.DOWN)]);
  const round = (report?: Partial<DataPathReport>) => {
    swarm.report(0);
    swarm.report(1, report);
    swarm.advance();
    return dataPathStatus(swarm.tx, swarm.cluster());
  };
  swarm.ask({ isEncrypted: true });
  swarm.advance();
  assert.equal(round().Encryption, 'receiving');
  const { Encryption, Waiting } = round({
    obstacle: DataPathObstacle.PORT_BLOCKED,
    peerIds: ['a'],
  });
  assert.deepEqual(
    [Encryption, Waiting?.map(({ Reason }) => Reason)],
    ['receiving', ['port-blocked']],
  );
  assert.match(dataPathWarnings(swarm.tx).join(), /b receives nothing on 4792\/udp from a/);
  swarm.ask({ isEncrypted: false });
  swarm.advance();
  assert.equal(round({ obstacle: DataPathObstacle.FAILED }).Encryption, 'off');
});

test('an update without the fields keeps them', () => {
  const stored = { isFiltered: true, isEncrypted: true };
  assert.deepEqual(admitDataPath(world([]).tx, stored, undefined), stored);
});

test('what a node or a network cannot follow is refused', () => {
  const old = world([node('a'), node('b', { featureLevel: 3 })]);
  assert.throws(() => old.ask({ isFiltered: true }), /feature level 4/);
  const bare = node('b', { wireguardKey: Buffer.alloc(0) });
  assert.throws(() => world([node('a'), bare]).ask({ isEncrypted: true }), /lacks WireGuard on b/);
  const driverConfig = { options: { [MTU_OPTION]: '1350' } };
  const spec = { annotations: { name: 'six' }, ipv6Enabled: true, driverConfig };
  const narrow = world([node('a')], [Network.fromPartial({ spec })]);
  assert.throws(() => narrow.ask({ isEncrypted: true }), /network six too small an MTU/);
});

test('an encrypted swarm registers no node that would send plaintext', () => {
  const swarm = world([node('a')]);
  swarm.ask({ isEncrypted: true });
  const register = (one: Node) => () => checkCanEncrypt(swarm.tx, one, one.description!);
  assert.throws(register(node('b', { featureLevel: 3 })), /upgrade it/);
  assert.throws(register(node('b', { wireguardKey: Buffer.alloc(0) })), /lacks WireGuard/);
  assert.doesNotThrow(register(node('b')));
});

test('only a public data path is warned of, with the commands that protect it', () => {
  const warningsOn = (prefix: string) =>
    dataPathWarnings(world([1, 2].map((n) => node(`n${n}`, { dataPathAddr: prefix + n }))).tx);
  assert.deepEqual(warningsOn('10.0.0.'), []);
  assert.match(warningsOn('203.0.113.').join(), /filter enforce.*4792.*encryption wireguard/);
});
