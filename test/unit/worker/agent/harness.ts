import { pino } from 'pino';
import { silentLogger } from '../../../../common/log/logger.ts';
import { grantKeyOf } from '../../../../common/system/crypto/grants.ts';
import { Dispatcher } from '../../../../manager/nodes/dispatcher/dispatcher.ts';
import { LogBroker } from '../../../../manager/workloads/logbroker/log-broker.ts';
import type { Listener, RouteTable } from '../../../../netdriver/index.ts';
import type { StackNames } from '../../../../proto/gen/swarm/dns.ts';
import { NodeDescription, type Peer, type TaskState } from '../../../../proto/gen/swarm/types.ts';
import { Agent } from '../../../../worker/agent/agent.ts';
import { NO_SOURCES } from '../../../../worker/agent/samples/sources.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { type Harness, harness } from '../../manager/nodes/dispatcher/harness.ts';
import { node } from '../../manager/nodes/dispatcher/objects.ts';
import { directConnection } from './direct-connection.ts';
import { FakeEngine } from './fake-engine.ts';
import { MemoryTaskDb } from './memory-task-db.ts';

/** One agent with its dispatcher, on virtual time. */
export class AgentWorld {
  readonly manager: Harness;
  readonly engine = new FakeEngine();
  readonly db = new MemoryTaskDb();
  readonly sampleSources = { ...NO_SOURCES };
  /** The agent's log lines. */
  readonly warnings: string[] = [];
  readonly netCalls: string[] = [];
  /** By task, the key that its last grant is signed with. */
  soleReplicas: readonly string[] = [];
  stackNames: readonly StackNames[] = [];
  grantSource = (_taskId: string, _networkId: string) => '';
  readonly grants = new Map<string, string>();
  /** The managers that the agent wants to be kept for its next start. */
  peers: readonly Peer[] = [];
  /** Resolves each `disableService`; replaced by tests that look at the order. */
  drain: () => Promise<void> = async () => undefined;
  agent: Agent;
  dispatcher: Dispatcher;
  readonly broker: LogBroker;
  /** The listening sockets of every container. */
  sockets: readonly Listener[] | undefined;
  socketReads = 0;
  routes: RouteTable | undefined;
  isBackup = false;
  enableError: Error | undefined;
  #cut = new AbortController();
  /** Reports `routes` as loaded. */
  loadRoutes: (() => void) | undefined;

  private constructor(manager: Harness) {
    this.manager = manager;
    this.dispatcher = manager.dispatcher;
    const { store, clock } = manager;
    this.broker = new LogBroker({ store, clock, random: seededRandom(4), logger: silentLogger });
    this.agent = this.#newAgent();
  }

  static async start(): Promise<AgentWorld> {
    const world = new AgentWorld(await harness([node('n1')]));
    world.engine.images = { busybox: { local: true } };
    await world.dispatcher.start();
    await world.broker.start();
    await world.agent.start();
    await world.run(50);
    return world;
  }

  run(ms: number): Promise<void> {
    return this.manager.clock.advance(ms);
  }

  /** Advances until the store has the task in `state`. */
  async reaches(taskId: string, state: TaskState, limitMs = 10_000): Promise<number> {
    return this.manager.clock.until(
      () => this.manager.task(taskId).status?.state === state,
      limitMs,
      5,
    );
  }

  /** The daemon goes away without a word and comes back; the containers do not notice. */
  async restartAgent(): Promise<void> {
    await this.agent.stop({ leave: false });
    this.agent = this.#newAgent();
    await this.agent.start();
  }

  cutLine(error = new Error('the line is cut')): void {
    this.#cut.abort(error);
  }

  mendLine(): void {
    this.#cut = new AbortController();
  }

  /** Another leader, over the same store. */
  async newLeader(): Promise<void> {
    await this.dispatcher.stop();
    const { store, clock } = this.manager;
    const membership = { members: () => [], onMembers: () => () => undefined };
    this.dispatcher = new Dispatcher(
      {
        store,
        clock,
        membership,
        samples: this.manager.samples,
        random: seededRandom(2),
        logger: silentLogger,
      },
      { nodeId: 'leader-2' },
    );
    await this.dispatcher.start();
  }

  #newAgent(): Agent {
    const { clock } = this.manager;
    const caller = { nodeId: 'n1', addr: '10.0.0.1' };
    return new Agent(
      {
        engine: this.engine.api(),
        netdriver: {
          proxy: {
            setRoutes: (table, onLoaded) => {
              this.loadRoutes = onLoaded;
              this.routes = table;
            },
            error: () => undefined,
            refusedRoutes: () => [],
            failingRoutes: () => [],
            onFailingRoutes: () => () => {},
          },
          listeners: () => {
            this.socketReads++;
            return this.sockets;
          },
          openRequests: () => 0,
          hasPeers: () => false,
          partialPort: () => undefined,
          setBackup: (_id, isBackup) => {
            this.isBackup = isBackup;
          },
          enableService: async (id) => {
            this.netCalls.push(`enable ${this.engine.containers.get(id)?.taskId}`);
            if (this.enableError) throw this.enableError;
          },
          setDataPathPort: async () => undefined,
          setSoleReplicas: (taskIds) => {
            this.soleReplicas = taskIds;
          },
          setStackNames: (stacks) => {
            this.stackNames = stacks;
          },
          readGrantsFrom: (source) => {
            this.grantSource = source;
          },
          renewGrant: (taskId, _networkId, grant) => {
            this.grants.set(taskId, grantKeyOf(Buffer.from(grant, 'base64')));
          },
          disableService: async (id) => {
            this.netCalls.push(`disable ${this.engine.containers.get(id)?.taskId}`);
            await this.drain();
          },
        },
        dial: () =>
          directConnection(
            () => this.dispatcher,
            caller,
            this.#cut.signal,
            () => this.broker,
          ),
        db: this.db,
        sampleSources: this.sampleSources,
        clock,
        random: seededRandom(3),
        logger: pino({ level: 'warn' }, { write: (line) => void this.warnings.push(line) }),
      },
      {
        nodeId: 'n1',
        description: NodeDescription.fromPartial({ hostname: 'host-1' }),
        peers: [{ nodeId: 'm1', addr: 'manager:2377' }],
        onPeers: (peers) => {
          this.peers = peers;
        },
      },
    );
  }
}
