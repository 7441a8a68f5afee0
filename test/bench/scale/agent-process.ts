/**
 * Runs many worker nodes in one process. Each has its own certificate, connection and agent. Its
 * container engine and its network driver are fakes, and its task database is in memory.
 */

import { join } from 'node:path';
import { systemClock as clock } from '../../../common/async/clock.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { systemRandom as random } from '../../../common/base/random.ts';
import { VERSION } from '../../../common/base/version.ts';
import { createLogger } from '../../../common/log/logger.ts';
import { privateKeyOf } from '../../../common/system/crypto/ed25519.ts';
import { peerIdOf, proveGossipIdentity } from '../../../common/system/crypto/gossip-identity.ts';
import { raisePriority } from '../../../common/system/process/priority.ts';
import { SecurityConfig } from '../../../manager/access/ca/node/security-config.ts';
import { NodeSpec_Availability } from '../../../proto/gen/swarm/specs.ts';
import { type NodeDescription, NodeRole } from '../../../proto/gen/swarm/types.ts';
import type { SystemInfo } from '../../../swarmd/api/node-api.ts';
import { describeNode } from '../../../swarmd/membership/node-description.ts';
import { Agent } from '../../../worker/agent/agent.ts';
import type { AgentComponents } from '../../../worker/agent/components.ts';
import type { Dial } from '../../../worker/agent/session/connection.ts';
import { grpcDial } from '../../../worker/agent/session/grpc-connection.ts';
import { idleNetdriver } from '../../support/idle-netdriver.ts';
import { FakeEngine } from '../../unit/worker/agent/fake-engine.ts';
import { MemoryTaskDb } from '../../unit/worker/agent/memory-task-db.ts';

export interface AgentProcessInit {
  readonly token: string;
  readonly remotes: readonly string[];
  readonly stateDir: string;
  readonly nodes: readonly { readonly hostname: string; readonly address: string }[];
}

/** The reply to every message but the first, which is an `AgentProcessInit`. */
export interface AgentCounts {
  /** Agents that have received their assignments in their current session. */
  readonly connected: number;
  /** Sessions that got that far. */
  readonly sessions: number;
  /** Agents whose peer list has as many entries as the message said. */
  readonly informed: number;
  readonly started: number;
  readonly stopped: number;
}

/** More would only queue in this process, until their calls time out. */
const CONCURRENT_JOINS = 16;

const logger = createLogger('error');
/** Shows why a join is retried. */
const joinLogger = createLogger('debug');
const agents: Agent[] = [];
const counts = { connected: 0, sessions: 0, started: 0, stopped: 0 };

const netdriver: AgentComponents['netdriver'] = {
  ...idleNetdriver,
  enableService: async () => void counts.started++,
  disableService: async () => void counts.stopped++,
};

// As every daemon does. Below the managers' priority, the agents would starve and miss heartbeats.
raisePriority();
process.once('disconnect', () => process.exit());
process.once('message', async (init: AgentProcessInit) => {
  process.on('message', (peers: number) => {
    const informed = agents.filter(({ session }) => session?.gossipPeers.length === peers).length;
    process.send?.({ ...counts, informed } satisfies AgentCounts);
  });
  const joins = new Semaphore(CONCURRENT_JOINS);
  await Promise.all(init.nodes.map((node) => joins.run(() => startNode(init, node))));
});
process.send?.('loaded');

async function startNode(
  { token, remotes, ...init }: AgentProcessInit,
  { hostname, address }: AgentProcessInit['nodes'][number],
): Promise<void> {
  const stateDir = join(init.stateDir, hostname);
  const security = await SecurityConfig.join(
    { clock, random, logger: joinLogger, remotes: () => remotes },
    { stateDir, remotes, token, availability: NodeSpec_Availability.ACTIVE },
  );
  const agent = new Agent(
    {
      engine: new FakeEngine().api(),
      netdriver,
      dial: counted(grpcDial(() => security.clientCredentials(NodeRole.MANAGER))),
      db: new MemoryTaskDb(),
      clock,
      random,
      logger,
    },
    {
      nodeId: security.identity.nodeId,
      description: describe(hostname, address, security),
      peers: remotes.map((addr) => ({ nodeId: '', addr })),
      hostCondition: () => ({ diskUsedPercent: 40 }),
    },
  );
  agents.push(agent);
  await agent.start();
  await agent.ready();
}

function describe(hostname: string, address: string, security: SecurityConfig): NodeDescription {
  const key = privateKeyOf(random.bytes(32));
  const system: Partial<SystemInfo> = {
    hostname,
    architecture: 'x86_64',
    cpus: 16,
    memoryBytes: 2 ** 36,
    version: VERSION,
    labels: [],
    genericResources: [],
  };
  const network = {
    peerId: peerIdOf(key),
    proof: proveGossipIdentity(key, security.identity),
    addr: `${address}:7946`,
    dataPathAddr: address,
    espNonce: Buffer.from(random.bytes(16)),
    wireguardKey: Buffer.from(random.bytes(32)),
    routes: [],
    portsInUse: [],
  };
  return describeNode(system as SystemInfo, network, security);
}

function counted(dial: Dial): Dial {
  return (addr) => {
    const connection = dial(addr);
    return {
      ...connection,
      async *assignments(request, signal) {
        let isConnected = false;
        try {
          for await (const message of connection.assignments(request, signal)) {
            yield message;
            if (isConnected) continue;
            isConnected = true;
            counts.connected++;
            counts.sessions++;
          }
        } finally {
          if (isConnected) counts.connected--;
        }
      },
    };
  };
}
