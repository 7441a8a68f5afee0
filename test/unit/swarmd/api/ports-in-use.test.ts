import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Node, Service } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import {
  ofService,
  portWarnings,
  reportedPortsInUse,
} from '../../../../swarmd/api/ports-in-use.ts';

test('a service is warned of its own ports that ready nodes report in use', () => {
  const node = (id: string, state: NodeState, ...portsInUse: string[]) =>
    Node.fromPartial({ id, status: { state }, description: { portsInUse } });
  const nodes = [
    node('a', NodeState.READY, '80/tcp', '80/udp', 'not a port'),
    node('b', NodeState.DOWN, '80/tcp'),
  ];
  const inUse = reportedPortsInUse({ all: () => nodes } as never);
  assert.deepEqual([...inUse.keys()], ['80/tcp', '80/udp']);
  const service = Service.fromPartial({ endpoint: { ports: [{ publishedPort: 80 }] } });
  assert.deepEqual(
    portWarnings(ofService(inUse, service)).map((warning) => warning.split(':')[0]),
    ['Published port 80/tcp is already in use on node a'],
  );
});
