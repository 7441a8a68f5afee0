import type { TestContext } from 'node:test';
import { systemClock } from '../../../common/async/clock.ts';
import { systemRandom } from '../../../common/base/random.ts';
import { silentLogger } from '../../../common/log/logger.ts';
import type { NetDriverApi } from '../../../netdriver/index.ts';
import { NodeSpec_Availability } from '../../../proto/gen/swarm/specs.ts';
import { defaultClusterSpec } from '../../../swarmd/api/convert/cluster/cluster.ts';
import { SwarmNode } from '../../../swarmd/membership/swarm-node.ts';
import { onEnd } from '../../support/cleanup.ts';
import { freeAddr } from '../../support/loopback.ts';
import { SYSTEM } from './api/bench.ts';
import { FakeEngine } from './api/fake-engine.ts';

/** A node with an engine and a network that do nothing; `joinSwarm` is the network's. Ends with `t`. */
export function startable(
  t: TestContext,
  stateDir: string,
  joinSwarm = async () => undefined,
  clock = systemClock,
  more: Partial<NetDriverApi> = {},
): SwarmNode {
  // What is asked for goes on, all else comes to nothing.
  const parts = {
    joinSwarm,
    members: () => [],
    onMembers: () => () => undefined,
    hostRoutes: [],
    hostAddresses: [],
    publicAddresses: [],
    portsInUse: [],
    isConntrackFull: () => false,
    unreachablePeers: () => [],
    mtuBlackHoles: () => [],
    proxy: {
      setRoutes: () => {},
      error: () => undefined,
      refusedRoutes: () => [],
      failingRoutes: () => [],
      onFailingRoutes: () => () => {},
      onHeld: () => () => {},
      setLeaderState: () => {},
    },
    wakes: { onChange: () => () => {} },
    ...more,
  };
  const netdriver = new Proxy(parts as unknown as NetDriverApi, {
    get: (target, name) => Reflect.get(target, name) ?? (async () => undefined),
  });
  const node = new SwarmNode(
    {
      clock,
      random: systemRandom,
      logger: silentLogger,
      engine: new FakeEngine(),
      netdriver,
      systemInfo: () => SYSTEM,
    },
    { stateDir, gossipPort: 7946 },
  );
  onEnd(t, () => node.stop());
  return node;
}

/** Resolves with the address of its manager; one that is made the only manager keeps its own. */
export async function beginSwarm(
  node: SwarmNode,
  { autolock = false, forceNewCluster = false, dataPathPort = 0, caConfig = {} } = {},
): Promise<string> {
  const addr = forceNewCluster ? '' : await freeAddr();
  await node.init({
    listenAddr: addr,
    advertiseAddr: addr,
    dataPathAddr: '',
    dataPathPort,
    forceNewCluster,
    spec: {
      ...defaultClusterSpec,
      caConfig: { ...defaultClusterSpec.caConfig!, ...caConfig },
      encryptionConfig: { autoLockManagers: autolock },
    },
    availability: NodeSpec_Availability.ACTIVE,
    defaultAddrPool: [],
    subnetSize: 0,
  });
  return addr;
}

/** Has it listen at an address that is free, unless one is given. */
export async function join(
  node: SwarmNode,
  remote: string,
  joinToken: string,
  listenAddr?: string,
): Promise<void> {
  const addr = listenAddr ?? (await freeAddr());
  await node.join({
    listenAddr: addr,
    advertiseAddr: addr,
    dataPathAddr: '',
    remoteAddrs: [remote],
    joinToken,
    availability: NodeSpec_Availability.ACTIVE,
  });
}

/** The join tokens of the swarm that it manages. */
export function tokens({ manager }: SwarmNode) {
  const [cluster] = manager!.readLocal((tx) => [...tx.all('cluster')]);
  return cluster!.rootCa!.joinTokens!;
}
