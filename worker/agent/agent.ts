import { isDeepStrictEqual } from 'node:util';
import { abbreviate } from '../../common/abbreviate.ts';
import { unlessAborted } from '../../common/async/abort.ts';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { Listeners } from '../../common/async/listeners.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import { isRemovedFromSwarm } from '../../common/removed-node.ts';
import { boundedFailures } from '../../common/routes/failing-routes.ts';
import { boundedRefusals } from '../../common/routes/refusals.ts';
import { PROXY_ERROR_LENGTH_MAX } from '../../common/routes/route.ts';
import type { EntryProxy, NetDriverApi } from '../../netdriver/index.ts';
import {
  type HeartbeatRequest,
  HostShutdown,
  type SessionMessage,
} from '../../proto/gen/swarm/dispatcher.ts';
import type { NodeDescription, Peer } from '../../proto/gen/swarm/types.ts';
import type { EngineApi } from '../engine/types.ts';
import { Attacher } from './attacher.ts';
import { Backoff } from './backoff.ts';
import { claimedVolumes } from './claimed-volumes.ts';
import type { Dial, ManagerConnection } from './connection.ts';
import { ReservedDevices } from './container/devices.ts';
import { ImagePuller } from './container/image-puller.ts';
import { PortPoller } from './container/port-poller.ts';
import { SecondWriters } from './container/second-writers.ts';
import { sweepContainers } from './container/sweep.ts';
import { TaskVolumes } from './container/task-volumes.ts';
import { controllerFor } from './controller-for.ts';
import { GrantRenewal } from './grant-renewal.ts';
import { grantKeyOfAll, grantOn, lacksGrant, renewGrants } from './grants.ts';
import { KnownPeers } from './known-peers.ts';
import { Leaderless, type LeaderlessNetwork } from './leaderless.ts';
import { announceLeave } from './leave.ts';
import { LogPublisher } from './logs/log-publisher.ts';
import { type Attempt, ManagerDialer } from './manager-dialer.ts';
import { neededImages } from './needed-images.ts';
import { RegistrationTimeout } from './registration-timeout.ts';
import { Remotes } from './remotes.ts';
import { Reporter } from './reporter.ts';
import { AssignedRoutes } from './routes.ts';
import { Sampler } from './samples/sampler.ts';
import { NO_SOURCES, type SampleSources } from './samples/sources.ts';
import { runSession, type SessionHandlers } from './session.ts';
import { AssignedStackNames } from './stack-names.ts';
import type { TaskDb } from './task-db.ts';
import type { AgentApi, SessionState } from './types.ts';
import { VolumeReporter } from './volume-reporter.ts';
import { Worker } from './worker.ts';

export interface AgentComponents {
  readonly engine: EngineApi;
  readonly netdriver: Pick<
    NetDriverApi,
    | 'enableService'
    | 'listeners'
    | 'openRequests'
    | 'setBackup'
    | 'disableService'
    | 'setStackNames'
    | 'renewGrant'
    | 'readGrantsFrom'
    | 'setDataPathPort'
  > & {
    readonly proxy: Pick<EntryProxy, 'setRoutes' | 'error' | 'refusedRoutes' | 'failingRoutes'>;
  };
  readonly sampleSources?: SampleSources;
  /** Absent for an agent without a data plane. */
  readonly leaderless?: LeaderlessNetwork;
  readonly dial: Dial;
  /** Closed by the agent when it stops. */
  readonly db: TaskDb;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface AgentInit {
  readonly nodeId: string;
  readonly description: NodeDescription;
  /** The session that this daemon had before its address changed. */
  readonly sessionId?: string | undefined;
  /** Managers known from the last run, or from joining. */
  readonly peers: readonly Peer[];
  /** The manager of this node, while it has one: it is asked first. */
  readonly localManager?: () => string | undefined;
  /** Whether the host takes no new connections: the managers hear it with each heartbeat. */
  readonly isConntrackFull?: () => boolean;
  /** IDs of nodes that do not answer over the overlay; sent with each heartbeat. */
  readonly unreachablePeers?: () => string[];
  /** The state of the host's disk, manager and paths; sent with each heartbeat. */
  readonly hostCondition?: () => Partial<
    Pick<
      HeartbeatRequest,
      | 'diskUsedPercent'
      | 'diskFault'
      | 'raftFailure'
      | 'mtuBlackHoles'
      | 'dataPathReport'
      | 'vxlanSenders'
    >
  >;
  /** Why the managers will not hear of this node; undefined once they do again. */
  readonly onRefused?: (reason: string | undefined) => void;
  /** A session ended, or could not be opened. */
  readonly onSessionFailed?: () => void;
  /** The managers changed: to be kept for the next start. */
  readonly onPeers?: (peers: readonly Peer[]) => void;
}

/** How long a host shutdown waits for the managers, at its start and at its end. */
const SHUTDOWN_REPORT_TIMEOUT_MS = 3_000;
const SHUTDOWN_RETRY_MS = 100;

/** See `AgentApi`. The session comes and goes; the tasks of the worker live on. */
export class Agent implements AgentApi {
  readonly #components: AgentComponents;
  readonly #init: AgentInit;
  readonly #remotes: Remotes;
  readonly #dialer: ManagerDialer;
  readonly #peers = new KnownPeers();
  readonly #reporter: Reporter;
  readonly #worker: Worker;
  readonly #logs: LogPublisher;
  readonly #puller: ImagePuller;
  readonly #poller: PortPoller;
  readonly #devices: ReservedDevices;
  readonly #volumeReporter: VolumeReporter;
  readonly #volumes: TaskVolumes;
  readonly #secondWriters: SecondWriters;
  readonly #stopping = new AbortController();
  readonly #listeners = new Listeners<[state: SessionState]>();
  readonly attacher: Attacher;
  #description: NodeDescription;
  #redescribe = new AbortController();
  #session: SessionState | undefined;
  #sessionId: string;
  /** The manager of the present session or attempt. */
  #target = '';
  #connectionError = '';
  #heartbeatPeriodMs = 0;
  readonly #registrationTimeout = new RegistrationTimeout();
  #connection: ManagerConnection | undefined;
  #waiters: ((connection: ManagerConnection) => void)[] = [];
  #shutdown = HostShutdown.NONE;
  readonly #stackNames = new AssignedStackNames();
  readonly #routes = new AssignedRoutes((table, onLoaded) => {
    this.#components.netdriver.proxy.setRoutes(table, onLoaded);
    this.#sampler.setRoutes(table);
  });
  readonly #sampler: Sampler;
  readonly #grantRenewal: GrantRenewal;
  readonly #leaderless: Leaderless | undefined;
  #loop: Promise<void> = Promise.resolve();

  constructor(components: AgentComponents, init: AgentInit) {
    this.#components = components;
    this.#init = init;
    this.#description = init.description;
    this.#sessionId = init.sessionId ?? '';
    const { random, clock, db, logger, engine, sampleSources: sources = NO_SOURCES } = components;
    const onChange = init.onPeers ?? (() => undefined);
    this.#remotes = new Remotes({ random, onChange }, { peers: init.peers });
    this.#dialer = new ManagerDialer({
      clock,
      dial: components.dial,
      remotes: this.#remotes,
      localManager: () => init.localManager?.(),
    });
    this.#reporter = new Reporter({
      ...components,
      isStarting: () => this.#worker.isStarting,
      awaitsHandover: (taskId) => this.#worker.awaitsHandover(taskId),
    });
    this.#puller = new ImagePuller({ images: engine.images, clock, logger });
    this.#poller = new PortPoller(clock);
    this.#devices = new ReservedDevices(engine);
    this.#volumeReporter = new VolumeReporter(components);
    this.#volumes = new TaskVolumes({
      ...components,
      node: () => ({ id: init.nodeId, description: this.#description }),
      assignedTask: (id) => this.#worker.task(id),
      reported: (signal) => this.#volumeReporter.committed(signal),
    });
    this.#secondWriters = new SecondWriters({
      engine,
      clock,
      assignedTask: (id) => this.#worker.task(id),
    });
    this.#worker = new Worker({
      db,
      clock,
      logger,
      controllerFor: (task) => controllerFor(this.#containerComponents(), task),
      report: (taskId, status) => this.#reporter.add(taskId, status),
      recover: (tasks) => this.#volumes.recover(tasks),
      sweep: (keep) => sweepContainers({ engine, logger }, keep),
    });
    const runningTasks = () => this.#worker.runningTasks();
    this.#sampler = new Sampler({ clock, logger, sources, runningTasks });
    this.#worker.onTask((task) => renewGrants(components.netdriver, task));
    components.netdriver.readGrantsFrom((taskId, networkId) =>
      grantOn(this.#worker.task(taskId), networkId),
    );
    this.#grantRenewal = new GrantRenewal({
      clock,
      random,
      liveTasks: () => [...this.#worker.liveTasks(), ...this.#worker.assigned.reserves.values()],
      reconnect: () => this.#redescribe.abort(new Redescribed()),
    });
    const network = components.leaderless;
    this.#leaderless = network && new Leaderless({ clock, logger, network, worker: this.#worker });
    this.#logs = new LogPublisher(
      { engine, tasks: this.#worker, clock, logger },
      { nodeId: init.nodeId },
    );
    this.attacher = new Attacher({
      clock,
      logger,
      connection: (signal) => this.#connected(signal),
      tasks: () => this.#worker.liveTasks(),
      onTask: (listener) => this.#worker.onTask(listener),
      engine,
    });
  }

  get session(): SessionState | undefined {
    return this.#session;
  }

  get sessionId(): string {
    return this.#sessionId;
  }

  get isConnected(): boolean {
    return this.#connection !== undefined;
  }

  get connectionError(): string {
    return this.#connectionError;
  }

  get suggestedManager(): string | undefined {
    return this.#dialer.suggested;
  }

  suggestManager({ nodeId, addr }: Peer): void {
    const known = this.#session?.managers.find(({ peer }) => peer?.nodeId === nodeId)?.peer?.addr;
    const hasMoved = known === this.#target && known !== addr;
    if (this.#connection && !hasMoved) return;
    this.#dialer.suggest(addr);
    // The connection to its former address would only time out.
    if (hasMoved) this.reconnect();
  }

  reconnect(): void {
    this.#connection = undefined;
    this.#dialer.closeIdle();
    this.#redescribe.abort(new Redescribed());
  }

  async start(): Promise<void> {
    await this.#volumeReporter.start();
    await this.#worker.start();
    // The containers were connected with the first ones, whose keys may be forgotten.
    for (const task of this.#worker.tasks()) renewGrants(this.#components.netdriver, task);
    await this.#leaderless?.start();
    this.#loop = this.#keepSession();
  }

  async stop({ leave }: { leave: boolean }): Promise<void> {
    if (leave && this.#sessionId !== '') {
      const managers = { connection: this.#connection, peers: this.#remotes.peers() };
      await announceLeave({ ...this.#components, ...managers }, this.#sessionId);
    }
    this.#stopping.abort(new SwarmError('SWM_UNAVAILABLE', 'the agent is stopping'));
    this.#grantRenewal.stop();
    this.#volumeReporter.stop();
    this.attacher.stop();
    await this.#loop;
    await this.#leaderless?.stop();
    this.#dialer.closeIdle();
    if (leave) {
      await this.#worker.removeAll();
      await this.#components.engine.taskLogs.clear();
    } else await this.#worker.stop();
    await this.#components.db.close();
  }

  async shutDown(others: Promise<unknown>): Promise<void> {
    // First, so that no replacement is scheduled on this node.
    await this.#reportShutdown(HostShutdown.STOPPING);
    await Promise.all([this.#worker.shutDown(), others]);
    await this.#reportShutdown(HostShutdown.STOPPED);
  }

  async ready(signal?: AbortSignal): Promise<void> {
    if (!this.#session) await this.#connected(signal ?? this.#stopping.signal);
  }

  onSession(listener: (state: SessionState) => void): () => void {
    return this.#listeners.add(listener);
  }

  neededImages(keys: readonly string[], isLocalOnly: boolean): Promise<string[]> {
    const { clock } = this.#components;
    const liveTasks = () => this.#worker.liveTasks();
    return neededImages({ clock, connection: this.#connection, liveTasks }, keys, isLocalOnly);
  }

  claimedVolumes(): Promise<string[]> {
    return claimedVolumes(this.#components.clock, this.#connection);
  }

  flushVolumes(): Promise<void> {
    return this.#volumeReporter.flush();
  }

  describe(description: NodeDescription): void {
    if (isDeepStrictEqual(this.#description, description)) return;
    this.#description = description;
    this.reconnect();
  }

  async #keepSession(): Promise<void> {
    const { clock, random, logger } = this.#components;
    const backoff = new Backoff(random);
    const stopping = this.#stopping.signal;
    while (!stopping.aborted) {
      let attempt: Attempt | undefined;
      const sessionId = this.#sessionId;
      try {
        attempt = this.#dialer.next();
        await this.#runSession(attempt);
      } catch (error) {
        if (sessionId !== this.#sessionId) {
          // Heartbeats time out at different moments anyway, and have used up much of the grace period.
          if (isSwarmError(error, 'SWM_TIMEOUT')) backoff.reset();
          else backoff.spread(this.#session?.gossipPeers.length ?? 0, this.#heartbeatPeriodMs);
        }
        // Neither is a failure. A redescribed node dials again, since its certificate may be new.
        if (stopping.aborted || error instanceof Redescribed) {
          attempt?.connection.close();
          continue;
        }
        if (attempt) this.#dialer.failed(attempt, error);
        if (isSwarmError(error, 'SWM_PERMISSION_DENIED')) this.#init.onRefused?.(error.message);
        // Cut off from gossip, the proxy would answer 503, and hold the keys of all hosts.
        if (isRemovedFromSwarm(errorMessage(error))) {
          this.#routes.clear();
          this.#worker.assigned.reserves.clear();
        }
        this.#connectionError = `${attempt ? `${attempt.addr}: ` : ''}${errorMessage(error)}`;
        this.#init.onSessionFailed?.();
        logger.info({ manager: attempt?.addr, err: errorMessage(error) }, 'session ended');
      }
      await sleep(clock, backoff.next(), stopping).catch(() => undefined);
    }
  }

  async #runSession(attempt: Attempt): Promise<never> {
    const { clock } = this.#components;
    const { addr, connection } = attempt;
    this.#target = addr;
    this.#redescribe = new AbortController();
    const signal = AbortSignal.any([this.#stopping.signal, this.#redescribe.signal]);
    const grantKey = grantKeyOfAll(this.#worker.liveTasks());
    this.#routes.beginSession();
    const handlers: SessionHandlers = {
      onMessage: (message) => {
        if (message.sessionId !== this.#sessionId) this.#established(attempt, message.sessionId);
        this.#learn(message, addr);
      },
      onAssignments: async (message) => {
        const stacks = this.#stackNames.take(message);
        if (stacks) this.#components.netdriver.setStackNames(stacks);
        this.#routes.take(message);
        this.#sampler.take(message);
        await this.#volumeReporter.apply(message);
        await this.#worker.apply(message);
        this.attacher.onAssignments();
        // One that was lost here, but not at the manager: without a key it sends all of them.
        if (grantKey && this.#worker.liveTasks().some(lacksGrant)) throw new Redescribed();
      },
      reportStatuses: (send, ending) => this.#reporter.run(send, ending),
      condition: () => this.#condition(),
      urgentNews: this.#routes.loads,
      onHeartbeatPeriod: (ms) => {
        this.#heartbeatPeriodMs = ms;
      },
      beside: [
        (line, ending) => this.#logs.run(line, ending),
        (line, ending) => this.#sampler.run(line, this.#sessionId, ending),
        (line, ending) => {
          const isUnreported = this.#session?.node?.volumesUnreported === true;
          return this.#volumeReporter.run(
            line,
            { sessionId: this.#sessionId, isUnreported },
            ending,
          );
        },
      ],
    };
    const request = {
      description: this.#description,
      sessionId: this.#sessionId,
      peerListDigest: this.#peers.digest,
      volumesDigest: this.#volumeReporter.digest(),
    };
    const init = { request, grantKey, routesDigest: this.#routes.digest };
    try {
      const registrationTimeout = this.#registrationTimeout;
      return await runSession({ connection, clock, registrationTimeout, handlers }, init, signal);
    } finally {
      if (this.#connection === connection) this.#connection = undefined;
      this.#leaderless?.disconnected();
    }
  }

  #established(attempt: Attempt, sessionId: string): void {
    const { addr, connection } = attempt;
    this.#sessionId = sessionId;
    this.#connection = connection;
    this.#connectionError = '';
    this.#dialer.succeeded(attempt);
    this.#leaderless?.connected();
    this.#init.onRefused?.(undefined);
    this.#components.logger.info({ manager: addr }, 'session established');
    for (const waiter of this.#waiters.splice(0)) waiter(connection);
  }

  #learn(message: SessionMessage, target: string): void {
    this.#remotes.replace(message.managers, target);
    const state: SessionState = {
      node: message.node,
      managers: message.managers,
      rootCa: Buffer.from(message.rootCa).toString('utf8'),
      gossipPeers: this.#peers.apply(message),
      vxlanUdpPort: message.vxlanUdpPort,
      dataPath: message.dataPath,
      grantKeys: message.grantKeys,
      espKeys: message.espKeys,
      incompatibleNodes: message.incompatibleNodes?.names,
    };
    this.#session = state;
    this.#grantRenewal.setKeys(state.grantKeys);
    // Before the listeners, who have the networks of this node set up.
    const { logger, netdriver } = this.#components;
    netdriver.setDataPathPort(state.vxlanUdpPort).catch((error: unknown) => {
      logger.error({ err: errorMessage(error) }, 'cannot use the swarm data path port');
    });
    this.#listeners.emit(state);
  }

  #connected(signal: AbortSignal): Promise<ManagerConnection> {
    if (this.#connection) return Promise.resolve(this.#connection);
    const connected = new Promise<ManagerConnection>((resolve) => this.#waiters.push(resolve));
    return unlessAborted(connected, signal);
  }

  #condition(): ReturnType<SessionHandlers['condition']> {
    const ids = this.#init.unreachablePeers?.() ?? [];
    const { proxy } = this.#components.netdriver;
    const proxyError = proxy.error();
    const refusedRoutes = boundedRefusals(proxy.refusedRoutes());
    const failingRoutes = boundedFailures(proxy.failingRoutes());
    return {
      conntrackFull: this.#init.isConntrackFull?.() ?? false,
      shutdown: this.#shutdown,
      ...this.#init.hostCondition?.(),
      ...(ids.length > 0 && { unreachablePeers: { ids } }),
      ...(refusedRoutes && { refusedRoutes }),
      ...(failingRoutes && { failingRoutes }),
      ...(this.#routes.loaded && { loadedRoutes: this.#routes.loaded }),
      ...(proxyError && { proxyError: abbreviate(proxyError, PROXY_ERROR_LENGTH_MAX) }),
    };
  }

  /** Sends a heartbeat ahead of its time. Later heartbeats repeat it, to a new leader too. */
  async #reportShutdown(shutdown: HostShutdown): Promise<void> {
    const { clock, logger } = this.#components;
    let failure = 'no response';
    const late = () => new Error(failure);
    this.#shutdown = shutdown;
    await within(clock, { ms: SHUTDOWN_REPORT_TIMEOUT_MS, late }, async (signal) => {
      if (shutdown === HostShutdown.STOPPED) await this.#reporter.flush(signal);
      for (;;) {
        const connection = await this.#connected(signal);
        const request = { sessionId: this.#sessionId, ...this.#condition() };
        try {
          return await connection.heartbeat(request, signal);
        } catch (error) {
          if (!signal.aborted) failure = errorMessage(error);
          // Its session is ending, and the next one takes a moment to replace it.
          await sleep(clock, SHUTDOWN_RETRY_MS, signal);
        }
      }
    }).catch((error: unknown) => {
      logger.warn({ err: errorMessage(error) }, 'failed to notify the managers of the shutdown');
    });
  }

  #containerComponents() {
    const { nodeId } = this.#init;
    return {
      ...this.#components,
      puller: this.#puller,
      devices: this.#devices,
      poller: this.#poller,
      dependencies: this.#worker.assigned,
      volumes: this.#volumes,
      secondWriters: this.#secondWriters,
      node: () => ({ id: nodeId, description: this.#description }),
    };
  }
}

/** Ends a session because the node has something new to tell of itself. */
class Redescribed extends Error {}
