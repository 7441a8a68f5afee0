import { isDeepStrictEqual } from 'node:util';
import { Listeners } from '../../common/async/listeners.ts';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import { HostShutdown } from '../../proto/gen/swarm/dispatcher.ts';
import type { NodeDescription, Peer } from '../../proto/gen/swarm/types.ts';
import { Attacher } from './attacher.ts';
import type { AgentComponents, AgentInit } from './components.ts';
import { GrantRenewal } from './grant-renewal.ts';
import { grantKeyOfAll, grantOn, lacksGrant, renewGrants } from './grants.ts';
import { LogPublisher } from './logs/log-publisher.ts';
import { HostCondition } from './reports/host-condition.ts';
import { claimedVolumes, mountingServices, neededImages } from './reports/queries.ts';
import { Reporter } from './reports/reporter.ts';
import { VolumeReporter } from './reports/volume-reporter.ts';
import { AssignedRoutes } from './routes.ts';
import { Sampler } from './samples/sampler.ts';
import { NO_SOURCES } from './samples/sources.ts';
import { announceLeave } from './session/leave.ts';
import { Redescribed, SessionLoop, type SessionPlan } from './session/session-loop.ts';
import { SoleReplicas } from './sole-replicas.ts';
import { AssignedStackNames } from './stack-names.ts';
import { createWorker } from './tasks/create-worker.ts';
import { Leaderless } from './tasks/leaderless.ts';
import type { Worker } from './tasks/worker.ts';
import type { AgentApi, SessionState } from './types.ts';

/** See `AgentApi`. The session comes and goes; the tasks of the worker live on. */
export class Agent implements AgentApi {
  readonly #components: AgentComponents;
  readonly #sessions: SessionLoop;
  readonly #condition: HostCondition;
  readonly #reporter: Reporter;
  readonly #worker: Worker;
  readonly #logs: LogPublisher;
  readonly #volumeReporter: VolumeReporter;
  readonly #stopping = new AbortController();
  readonly #listeners = new Listeners<[state: SessionState]>();
  readonly attacher: Attacher;
  #description: NodeDescription;
  readonly #stackNames = new AssignedStackNames();
  readonly #soleReplicas = new SoleReplicas();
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
    this.#description = init.description;
    const { random, clock, logger, engine, sampleSources: sources = NO_SOURCES } = components;
    this.#sessions = new SessionLoop(
      {
        ...components,
        beginSession: () => this.#beginSession(),
        onConnected: () => this.#leaderless?.connected(),
        onState: (state) => this.#apply(state),
        onDisconnected: () => this.#leaderless?.disconnected(),
        onRemoved: () => {
          // Cut off from gossip, the proxy would answer 503, and hold the keys of all hosts.
          this.#routes.clear();
          this.#worker.assigned.reserves.clear();
        },
      },
      init,
    );
    this.#reporter = new Reporter({
      ...components,
      isStarting: () => this.#worker.isStarting,
      awaitsHandover: (taskId) => this.#worker.awaitsHandover(taskId),
    });
    this.#condition = new HostCondition(
      { ...components, sessions: this.#sessions, routes: this.#routes, reporter: this.#reporter },
      init,
    );
    this.#volumeReporter = new VolumeReporter(components);
    this.#worker = createWorker({
      ...components,
      reporter: this.#reporter,
      volumeReporter: this.#volumeReporter,
      node: () => ({ id: init.nodeId, description: this.#description }),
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
      reconnect: () => this.#sessions.endSession(),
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
      connection: (signal) => this.#sessions.connected(signal),
      tasks: () => this.#worker.liveTasks(),
      onTask: (listener) => this.#worker.onTask(listener),
      engine,
    });
  }

  get session(): SessionState | undefined {
    return this.#sessions.state;
  }

  get sessionId(): string {
    return this.#sessions.sessionId;
  }

  get isConnected(): boolean {
    return this.#sessions.connection !== undefined;
  }

  get connectionError(): string {
    return this.#sessions.connectionError;
  }

  get suggestedManager(): string | undefined {
    return this.#sessions.dialer.suggested;
  }

  suggestManager(manager: Peer): void {
    this.#sessions.suggestManager(manager);
  }

  reconnect(): void {
    this.#sessions.reconnect();
  }

  async start(): Promise<void> {
    await this.#volumeReporter.start();
    await this.#worker.start();
    this.#components.netdriver.setSoleReplicas(this.#soleReplicas.restore(this.#worker.tasks()));
    this.#components.engine.commands.supervisor = this.#worker;
    // The containers were connected with the first ones, whose keys may be forgotten.
    for (const task of this.#worker.tasks()) renewGrants(this.#components.netdriver, task);
    await this.#leaderless?.start();
    this.#loop = this.#sessions.run(this.#stopping.signal);
  }

  async stop({ leave }: { leave: boolean }): Promise<void> {
    if (leave && this.#sessions.sessionId !== '') {
      const managers = {
        connection: this.#sessions.connection,
        peers: this.#sessions.remotes.peers(),
      };
      await announceLeave({ ...this.#components, ...managers }, this.#sessions.sessionId);
    }
    this.#stopping.abort(new SwarmError('SWM_UNAVAILABLE', 'the agent is stopping'));
    this.#components.engine.commands.supervisor = undefined;
    this.#grantRenewal.stop();
    this.#volumeReporter.stop();
    this.attacher.stop();
    await this.#loop;
    await this.#leaderless?.stop();
    this.#sessions.dialer.closeIdle();
    if (leave) {
      await this.#worker.removeAll();
      await this.#components.engine.taskLogs.clear();
    } else await this.#worker.stop();
    await this.#components.db.close();
  }

  async shutDown(others: Promise<unknown>): Promise<void> {
    // First, so that no replacement is scheduled on this node.
    await this.#condition.reportShutdown(HostShutdown.STOPPING);
    await Promise.all([this.#worker.shutDown(), others]);
    await this.#condition.reportShutdown(HostShutdown.STOPPED);
  }

  async ready(signal?: AbortSignal): Promise<void> {
    if (!this.#sessions.state) await this.#sessions.connected(signal ?? this.#stopping.signal);
  }

  onSession(listener: (state: SessionState) => void): () => void {
    return this.#listeners.add(listener);
  }

  neededImages(keys: readonly string[], isLocalOnly: boolean): Promise<string[]> {
    const { clock } = this.#components;
    const liveTasks = () => this.#worker.liveTasks();
    return neededImages(
      { clock, connection: this.#sessions.connection, liveTasks },
      keys,
      isLocalOnly,
    );
  }

  claimedVolumes(): Promise<string[]> {
    return claimedVolumes({ clock: this.#components.clock, connection: this.#sessions.connection });
  }

  mountingServices(volume: string): Promise<readonly string[] | undefined> {
    return mountingServices(
      { clock: this.#components.clock, connection: this.#sessions.connection },
      volume,
    );
  }

  flushVolumes(): Promise<void> {
    return this.#volumeReporter.flush();
  }

  describe(description: NodeDescription): void {
    if (isDeepStrictEqual(this.#description, description)) return;
    this.#description = description;
    this.reconnect();
  }

  #beginSession(): SessionPlan {
    const grantKey = grantKeyOfAll(this.#worker.liveTasks());
    this.#routes.beginSession();
    const handlers: SessionPlan['handlers'] = {
      onAssignments: async (message) => {
        const stacks = this.#stackNames.take(message);
        if (stacks) this.#components.netdriver.setStackNames(stacks);
        const soleReplicas = this.#soleReplicas.take(message);
        if (soleReplicas) this.#components.netdriver.setSoleReplicas(soleReplicas);
        this.#routes.take(message);
        this.#sampler.take(message);
        await this.#volumeReporter.apply(message);
        await this.#worker.apply(message);
        this.attacher.onAssignments();
        // One that was lost here, but not at the manager: without a key it sends all of them.
        if (grantKey && this.#worker.liveTasks().some(lacksGrant)) throw new Redescribed();
      },
      reportStatuses: (send, ending) => this.#reporter.run(send, ending),
      condition: () => this.#condition.current(),
      urgentNews: this.#routes.loads,
      beside: [
        (_, ending) => this.#condition.expedite(ending),
        (line, ending) => this.#logs.run(line, ending),
        (line, ending) => this.#sampler.run(line, this.#sessions.sessionId, ending),
        (line, ending) => {
          const isUnreported = this.#sessions.state?.node?.volumesUnreported === true;
          return this.#volumeReporter.run(
            line,
            { sessionId: this.#sessions.sessionId, isUnreported },
            ending,
          );
        },
      ],
    };
    const request = {
      description: this.#description,
      volumesDigest: this.#volumeReporter.digest(),
    };
    return { handlers, request, grantKey, routesDigest: this.#routes.digest };
  }

  #apply(state: SessionState): void {
    this.#grantRenewal.setKeys(state.grantKeys);
    // Before the listeners, who have the networks of this node set up.
    const { logger, netdriver } = this.#components;
    netdriver.setDataPathPort(state.vxlanUdpPort).catch((error: unknown) => {
      logger.error({ err: errorMessage(error) }, 'cannot use the swarm data path port');
    });
    this.#listeners.emit(state);
  }
}
