import { isDeepStrictEqual } from 'node:util';
import { sleep } from '../../../common/async/clock.ts';
import type { Startable } from '../../../common/async/startable.ts';
import { errorMessage, invalid, SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { clonedNode } from '../../../common/cluster/cloned-node.ts';
import { msToDuration } from '../../../common/formats/duration.ts';
import { hostOf } from '../../../common/net/ip-port.ts';
import type {
  AssignmentsMessage,
  AssignmentsRequest,
  ClaimedVolumesRequest,
  ClaimedVolumesResponse,
  HeartbeatResponse,
  RemovedVolumesRequest,
  ReportSamplesRequest,
  ReportVolumesRequest,
  SessionMessage,
  SessionRequest,
  TaskStatusUpdate,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { ConsensusApi } from '../../consensus/types.ts';
import type { ControllerComponents } from '../../controller/controller.ts';
import { reserveNodesOf } from '../../model/services/wake-reserve.ts';
import { forgetVolume } from '../../model/volumes/claim-lifecycle.ts';
import type { Commit, StoreChange } from '../../store/types.ts';
import type { SampleFeed } from '../../workloads/samples/sample-feed.ts';
import { judgeClaim } from './address-claims.ts';
import { belongsTo, tasksToResend } from './assignments/assignment-set.ts';
import { assignmentStream } from './assignments/assignment-stream.ts';
import { Grants } from './assignments/grants.ts';
import { SendPacer } from './assignments/send-pacer.ts';
import { StackNamesCache } from './assignments/stack-names.ts';
import { BroadcastTimer } from './broadcast-timer.ts';
import { SESSION_BATCH_MS, stoppedError, UNKNOWN_MESSAGE } from './constants.ts';
import { DownWriter } from './liveness/down-writer.ts';
import { heartbeatPeriodOf } from './liveness/heartbeat-period.ts';
import { type GossipOpinion, Liveness } from './liveness/liveness.ts';
import { OrphanTimers } from './liveness/orphan-timers.ts';
import { PeerList } from './peer-list.ts';
import { RegistrationLimit } from './rate-limit.ts';
import { NEXT_ATTEMPT_MS, RegistrationQueue } from './registration-queue.ts';
import { claimedVolumes } from './reports/claimed-volumes.ts';
import { mountingServices } from './reports/mounting-services.ts';
import { neededImages } from './reports/needed-images.ts';
import { type Condition, noteCondition } from './reports/node-condition.ts';
import { nodeOf, registerNode, setNodeState } from './reports/node-records.ts';
import { refuseForeign, reportedStatus } from './reports/reported-status.ts';
import { type Report, StatusQueue } from './reports/status-queue.ts';
import { recordReport } from './reports/volume-reports.ts';
import { LoadBarrier } from './routes/load-barrier.ts';
import { RouteTable } from './routes/route-table.ts';
import { nodesToResample } from './samples/sent-sampling.ts';
import { validReport } from './samples/validate.ts';
import { Session } from './session.ts';
import {
  addsPeer,
  affectsAllSessions,
  findCluster,
  gossipPeers,
  isUnchangedForNode,
  peerFields,
  type SharedContent,
  sharedContent,
} from './session-message.ts';

/** Who calls, from its certificate, and from where. */
export interface Caller {
  readonly nodeId: string;
  /** IP without port; '' when it is not known. */
  readonly addr: string;
}

export interface DispatcherComponents extends ControllerComponents {
  readonly membership: Pick<ConsensusApi, 'members' | 'onMembers'>;
  readonly random: Random;
  readonly samples?: Pick<SampleFeed, 'reports'>;
  /** Without it, silence alone tells that a node is dead. */
  readonly gossip?: GossipOpinion;
  /** Whether the machine at host:port is up, even if nothing listens there. Without it none is known to be. */
  readonly isHostUp?: ((address: string) => Promise<boolean>) | undefined;
}

export interface DispatcherInit {
  /** This manager's node id, shown as `applied_by` of task statuses. */
  readonly nodeId: string;
}

interface Shared {
  readonly content: SharedContent;
  readonly peers: PeerList;
}

/**
 * The leader's end of the conversation with the agents: every node that registered gets what it is to
 * run, and what it reports reaches the store. One life per leadership: `start` when the manager
 * begins to lead, `stop` when it ends.
 */
export class Dispatcher implements Startable {
  readonly loadBarrier: LoadBarrier;
  readonly #components: DispatcherComponents;
  readonly #liveness: Liveness;
  readonly #nodeId: string;
  readonly #limit = new RegistrationLimit();
  readonly #queue: RegistrationQueue;
  readonly #statuses: StatusQueue;
  readonly #sessions = new Map<string, Session>();
  readonly #orphans: OrphanTimers;
  readonly #grants: Grants;
  readonly #stackNames = new StackNamesCache();
  readonly #routeTable: RouteTable;
  readonly #broadcasts: BroadcastTimer;
  readonly #pacer: SendPacer;
  readonly #down: DownWriter;
  #shared: Shared | undefined;
  #unsubscribe: (() => void)[] = [];
  #running = false;
  #startedAt = 0;

  constructor(components: DispatcherComponents, init: DispatcherInit) {
    this.#components = components;
    this.#nodeId = init.nodeId;
    this.#down = new DownWriter({ ...components, hasSession: (id) => this.#sessions.has(id) });
    this.#orphans = new OrphanTimers(components);
    this.#grants = new Grants(components);
    this.#routeTable = new RouteTable(components);
    this.loadBarrier = new LoadBarrier({ ...components, routeTable: this.#routeTable });
    this.#broadcasts = new BroadcastTimer(components.clock, () => this.#broadcast());
    this.#queue = new RegistrationQueue(components.clock);
    this.#pacer = new SendPacer(components);
    this.#statuses = new StatusQueue(components, { appliedBy: init.nodeId });
    this.#liveness = new Liveness({
      clock: components.clock,
      random: components.random,
      period: () => this.#heartbeatPeriod(),
      swarmSize: () => components.store.view((tx) => tx.count('node')),
      isMachineUp: (nodeId) => this.#isMachineUp(nodeId),
      onDead: (nodeId) => this.#nodeFailed(nodeId),
    });
  }

  /** Resolves when every node that was not down is marked unknown, and expected to register. */
  async start(): Promise<void> {
    const { store, membership } = this.#components;
    this.#unsubscribe = [
      store.subscribe((commit) => this.#onCommit(commit)),
      membership.onMembers(() => this.#refreshLater()),
      this.#routeTable.onRefresh((owners) => this.loadBarrier.noteRefresh(owners)),
      this.loadBarrier.onProgress(() => {
        for (const session of this.#sessions.values()) session.reviewHeldTasks();
      }),
      this.#routeTable.onChange(() => {
        for (const session of this.#sessions.values()) session.assignmentsChanged.fire();
      }),
    ];
    this.#routeTable.load();
    this.#running = true;
    this.#startedAt = this.#components.clock.monotonic();
    this.#listenToGossip();
    const nodes = store.view((tx) => [...tx.all('node')]);
    for (const node of nodes) {
      if (node.status?.state === NodeState.DOWN) this.#orphans.schedule(node);
      else this.#liveness.expect(node.id);
    }
    await store.batch(nodes, (tx, { id }) => {
      // Those that registered meanwhile are known.
      const state = tx.get('node', id)?.status?.state;
      if (state === NodeState.DOWN || this.#sessions.has(id)) return;
      setNodeState(tx, id, NodeState.UNKNOWN, UNKNOWN_MESSAGE, this.#now());
    });
  }

  async stop(): Promise<void> {
    this.#running = false;
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#broadcasts.cancel();
    this.loadBarrier.stop();
    this.#liveness.stop();
    this.#statuses.stop();
    this.#down.stop();
    this.#orphans.stop();
    for (const session of this.#sessions.values()) session.end(stoppedError());
    this.#sessions.clear();
  }

  /**
   * Registers the caller's node and tells it about the cluster, first at once and then whenever that
   * changes. Throws SWM_NOT_FOUND for a node that is not in the cluster, SWM_UNAVAILABLE when the
   * dispatcher stops, the node registers anew, or too often, and SWM_RESOURCE_EXHAUSTED while too many
   * others register.
   */
  async *session(
    caller: Caller,
    request: SessionRequest,
    signal: AbortSignal,
  ): AsyncGenerator<SessionMessage> {
    this.#noteRegistration(caller.nodeId, request);
    const session = await this.#queue.admit(signal, () => this.#register(caller, request));
    const { clock, store } = this.#components;
    const ended = AbortSignal.any([signal, session.signal]);
    let told: { node: Node | undefined; shared: Shared } | undefined;
    for (;;) {
      await this.#pacer.admit();
      ended.throwIfAborted();
      const node = store.view((tx) => tx.get('node', caller.nodeId));
      const shared = this.#shared ?? this.#refresh();
      if (!told || told.shared !== shared || !isUnchangedForNode(told.node, node)) {
        const peers = peerFields(request, shared.peers, told?.shared.peers);
        told = { node, shared };
        const granted = node && this.#grants.forNode(node);
        yield { ...shared.content, ...peers, node: granted, sessionId: session.id };
      }
      await session.contentChanged.wait(ended);
      await sleep(clock, SESSION_BATCH_MS, ended);
    }
  }

  /** Returns when the next beat is due. Throws SWM_NOT_FOUND `node not registered`. */
  heartbeat(caller: Caller, sessionId: string, news: Condition = {}): HeartbeatResponse {
    const session = this.#require(caller, sessionId);
    session.heardAt = this.#components.clock.monotonic();
    session.heartbeats++;
    this.loadBarrier.noteLoaded(session.nodeId, news.loadedRoutes);
    noteCondition(this.#components, session, news);
    return { period: msToDuration(this.#liveness.beat(session.nodeId)) };
  }

  /**
   * Resolves once the statuses are committed. Throws SWM_PERMISSION_DENIED for others' tasks, and
   * SWM_INVALID_ARGUMENT for what cannot be the status of one.
   */
  async updateTaskStatus(
    caller: Caller,
    sessionId: string,
    updates: readonly TaskStatusUpdate[],
  ): Promise<void> {
    this.#require(caller, sessionId);
    const { nodeId } = caller;
    const reports = this.#components.store.view((tx) =>
      updates.flatMap((update): Report[] => {
        const { taskId } = update;
        const task = tx.get('task', taskId);
        refuseForeign(task, nodeId);
        const status = task && reportedStatus(update, task);
        return status ? [{ taskId, nodeId, status }] : [];
      }),
    );
    await this.#statuses.add(reports);
  }

  /** All assignments of the caller's node, then their changes. */
  async *assignments(
    caller: Caller,
    request: AssignmentsRequest,
    signal: AbortSignal,
  ): AsyncGenerator<AssignmentsMessage> {
    const session = this.#require(caller, request.sessionId);
    const shared = {
      routeTable: this.#routeTable,
      loadBarrier: this.loadBarrier,
      grants: this.#grants,
      pacer: this.#pacer,
      stackNames: this.#stackNames,
    };
    yield* assignmentStream({ ...this.#components, ...shared }, { session, ...request }, signal);
  }

  neededImages(keys: readonly string[], isLocalOnly: boolean): string[] {
    if (!this.#running) throw stoppedError();
    return this.#components.store.view((tx) => neededImages(tx, keys, isLocalOnly));
  }

  claimedVolumes({ nodeId }: Caller, { volume }: ClaimedVolumesRequest): ClaimedVolumesResponse {
    if (!this.#running) throw stoppedError();
    return this.#components.store.view((tx) =>
      volume
        ? { names: [], mountedBy: { names: mountingServices(tx, nodeId, volume) } }
        : { names: claimedVolumes(tx, nodeId) },
    );
  }

  async removedVolumes(caller: Caller, { sessionId, names }: RemovedVolumesRequest): Promise<void> {
    const { nodeId } = this.#require(caller, sessionId);
    await this.#components.store.batch(names, (tx, volume) => forgetVolume(tx, { volume, nodeId }));
  }

  async reportVolumes(caller: Caller, request: ReportVolumesRequest): Promise<void> {
    await recordReport(this.#components, this.#require(caller, request.sessionId), request);
  }

  reportSamples(caller: Caller, { sessionId, report }: ReportSamplesRequest): void {
    const { nodeId } = this.#require(caller, sessionId);
    const valid = this.#components.store.view((tx) => validReport(tx, nodeId, report));
    this.#components.samples?.reports.emit(nodeId, valid);
  }

  /** The node goes on purpose: no grace. */
  async leave(caller: Caller, sessionId: string): Promise<void> {
    this.#require(caller, sessionId);
    const { nodeId } = caller;
    await this.#nodeDown(nodeId, 'node left', new SwarmError('SWM_UNAVAILABLE', 'node left'));
    await this.#down.orphanAttachments(nodeId);
  }

  /** What the gossip of node `by` says of a node's life; shortens the grace of the dead. */
  reportGossip(nodeId: string, dead: boolean, by: string): void {
    if (this.#running) this.#liveness.gossip(nodeId, dead, by);
  }

  #listenToGossip(): void {
    const { gossip } = this.#components;
    if (!gossip) return;
    const hear = (nodeId: string, alive: boolean) =>
      this.reportGossip(nodeId, !alive, this.#nodeId);
    this.#unsubscribe.push(gossip.onMembers(hear));
    for (const { nodeId, alive } of gossip.members()) if (!alive) hear(nodeId, alive);
  }

  /** Counts as a heartbeat, so that a node is not marked down while it waits for admission. */
  #noteRegistration(nodeId: string, request: SessionRequest): void {
    if (!this.#running) throw stoppedError();
    const { store, clock } = this.#components;
    // Before the rate limit, which a clone would use up for the original.
    this.#checkAddress(
      store.view((tx) => nodeOf(tx, nodeId)),
      request,
    );
    this.#limit.admit(nodeId, clock.monotonic());
    this.#liveness.renew(nodeId, NEXT_ATTEMPT_MS);
  }

  /** Throws while another machine is, or may be, connected as this node. */
  #checkAddress(node: Node, request: SessionRequest): void {
    const { clock, logger } = this.#components;
    const verdict = judgeClaim({
      node,
      request,
      session: this.#sessions.get(node.id),
      leaderId: this.#nodeId,
      leaderSince: this.#startedAt,
      now: clock.monotonic(),
      periodMs: this.#heartbeatPeriod(),
    });
    if (verdict === 'admit') return;
    const original = hostOf(node.description?.gossipAddr ?? '');
    if (verdict === 'wait') {
      this.#liveness.renew(node.id, NEXT_ATTEMPT_MS);
      const message = `waiting to see whether node ${node.id} is still running at ${original}`;
      throw new SwarmError('SWM_UNAVAILABLE', message);
    }
    const clone = hostOf(request.description?.gossipAddr ?? '');
    logger.warn({ nodeId: node.id, original, clone }, 'refused a clone of a node');
    throw clonedNode(node.id, clone, original);
  }

  async #register(caller: Caller, request: SessionRequest): Promise<Session> {
    if (!this.#running) throw stoppedError();
    const { store, random, logger } = this.#components;
    const { nodeId } = caller;
    store.view((tx) => nodeOf(tx, nodeId));
    const session = new Session(nodeId, newId(random));
    session.heardAt = this.#components.clock.monotonic();
    this.#sessions
      .get(nodeId)
      ?.end(
        new SwarmError(
          'SWM_UNAVAILABLE',
          `node ${nodeId} registered again, which ends this session`,
        ),
      );
    this.#sessions.set(nodeId, session);
    // The agent cannot send heartbeats before the commit, so its grace period starts there.
    this.#liveness.forget(nodeId);
    const { description, volumesDigest } = request;
    const addr = hostOf(description?.gossipAddr ?? '') || caller.addr;
    const registration = {
      description,
      volumesDigest,
      addr,
      now: this.#now(),
      leaderId: this.#nodeId,
    };
    await store
      .update((tx) => registerNode(tx, nodeId, registration))
      .catch((error: unknown) => {
        logger.warn({ nodeId, err: errorMessage(error) }, 'node registration failed');
        throw error;
      })
      .finally(() => {
        if (this.#sessions.get(nodeId) === session) this.#liveness.beat(nodeId);
      });
    session.signal.throwIfAborted();
    return session;
  }

  #require(caller: Caller, sessionId: string): Session {
    if (!this.#running) throw stoppedError();
    const session = this.#sessions.get(caller.nodeId);
    if (!session) throw new SwarmError('SWM_NOT_FOUND', `node ${caller.nodeId} not registered`);
    if (session.id !== sessionId) {
      throw invalid('session invalid', 'Another agent of the same node registered after this one.');
    }
    return session;
  }

  async #isMachineUp(nodeId: string): Promise<boolean> {
    const node = this.#components.store.view((tx) => tx.get('node', nodeId));
    const address = node?.description?.gossipAddr ?? '';
    return (await this.#components.isHostUp?.(address)) ?? false;
  }

  #nodeFailed(nodeId: string): void {
    const error = new SwarmError('SWM_UNAVAILABLE', `node ${nodeId} missed its heartbeats`);
    // Rejects only when the dispatcher stops, and the next leader watches the node anew.
    this.#nodeDown(nodeId, 'heartbeat failure', error).catch(() => undefined);
  }

  async #nodeDown(nodeId: string, message: string, error: SwarmError): Promise<void> {
    this.#liveness.forget(nodeId);
    this.#sessions.get(nodeId)?.end(error);
    this.#sessions.delete(nodeId);
    this.#components.logger.info({ nodeId, reason: message }, 'node is down');
    await this.#down.markDown(nodeId, message);
  }

  #onCommit(commit: Commit): void {
    if (commit.restored) this.#refreshLater();
    this.#routeTable.note(commit.changes);
    for (const change of commit.changes) this.#onChange(change);
  }

  #onChange(change: StoreChange): void {
    this.#stackNames.note(change);
    for (const nodeId of nodesToResample(this.#components.store, change))
      this.#sessions.get(nodeId)?.assignmentsChanged.fire();
    if (change.kind === 'task') this.#onTask(change);
    for (const { id, nodeId } of tasksToResend(this.#components.store, change))
      this.#sessions.get(nodeId)?.noteTask(id);
    for (const nodeId of reserveNodesOf(change))
      this.#sessions.get(nodeId)?.noteTask(change.object.id);
    if (change.kind === 'claim') this.#sessions.get(change.object.nodeId)?.noteClaim(change.object);
    if (affectsAllSessions(change)) this.#refreshLater(addsPeer(change));
    if (change.kind === 'routeConfig') this.loadBarrier.noteNodes();
    if (change.kind !== 'node') return;
    this.loadBarrier.noteNodes([change.object.id]);
    const session = this.#sessions.get(change.object.id);
    session?.contentChanged.fire();
    const reserved = this.#components.store.view((tx) =>
      tx.find('service', { nodeId: change.object.id }),
    );
    for (const { id } of reserved) session?.noteTask(id);
    // Its labels and role decide whether it is an entry node.
    if (this.#routeTable.snapshot?.hosts.size) session?.assignmentsChanged.fire();
    this.#onNode(change);
  }

  #onTask(change: StoreChange & { kind: 'task' }): void {
    const task = change.object;
    if (change.type !== 'remove' && !belongsTo(task.nodeId, task)) return;
    this.#sessions.get(task.nodeId)?.noteTask(task.id);
  }

  #onNode(change: StoreChange & { kind: 'node' }): void {
    const node = change.object;
    if (change.type === 'remove') {
      this.#liveness.forget(node.id);
      this.#orphans.cancel(node.id);
      const error = new SwarmError('SWM_NOT_FOUND', `node ${node.id} was removed from the cluster`);
      this.#sessions.get(node.id)?.end(error);
      this.#sessions.delete(node.id);
    } else if (node.status?.state === NodeState.DOWN) this.#orphans.schedule(node);
    else if (change.type === 'create') this.#liveness.expect(node.id);
    // Follows the commits: a node may register while the write that marks it down is in flight.
    else this.#orphans.cancel(node.id);
  }

  #refreshLater(isJoin = false): void {
    this.#broadcasts.schedule(this.#sessions.size, isJoin);
  }

  #broadcast(): void {
    const before = this.#shared;
    if (!this.#running || this.#refresh() === before) return;
    for (const session of this.#sessions.values()) session.contentChanged.fire();
  }

  /** Keeps the old object while it is equal, by which sessions see that there is nothing to tell. */
  #refresh(): Shared {
    const { store, membership } = this.#components;
    const old = this.#shared;
    const content = store.view((tx) => sharedContent(tx, membership.members()));
    const peers = (old?.peers ?? new PeerList([])).with(store.view(gossipPeers));
    if (old?.peers === peers && isDeepStrictEqual(old.content, content)) return old;
    this.#shared = { content, peers };
    return this.#shared;
  }

  #heartbeatPeriod(): number {
    return heartbeatPeriodOf(this.#components.store.view(findCluster));
  }

  #now(): Date {
    return new Date(this.#components.clock.now());
  }
}
