import { setMaxListeners } from 'node:events';
import type { AlertObject } from '../common/api/health/alerts.ts';
import { deadline, endsWithin } from '../common/async/deadline.ts';
import { errorMessage, isSwarmError, SwarmError } from '../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../common/limits/cluster.ts';
import type { LogMessage, SubscribeLogsRequest } from '../proto/gen/swarm/logs.ts';
import { RaftMembershipServiceService as MembershipService } from '../proto/gen/swarm/raft.ts';
import {
  accessProfile,
  type ExternalCaComponents,
  formatUnlockKey,
  httpsPost,
  type KeyFile,
  NodeSigner,
  unlockKeyOf,
  type Validity,
} from './access/ca/index.ts';
import type { AccessSubject } from './access/ca/pki/types.ts';
import { writeBackup } from './cluster/backup/write-backup.ts';
import type { ManagerInit } from './cluster/startup/init.ts';
import {
  openConsensus,
  openManagerKeys,
  removeManagerState,
} from './cluster/startup/raft-state.ts';
import { type Consensus, type MemberStatus, retryRedirects } from './consensus/index.ts';
import { FullDiskGuard } from './leader/full-disk-guard.ts';
import { LeaderRole } from './leader/leader-role.ts';
import { waitForLeader, waitForNextLeader } from './leader/leader-wait.ts';
import { LeadershipFollower } from './leader/leadership-follower.ts';
import { LocalControllers } from './leader/local-controllers.ts';
import type { StorageFault } from './model/health/storage-fault.ts';
import type { RpcListener } from './rpc/rpc-server.ts';
import { callUnary } from './rpc/unary.ts';
import { forwardingControl } from './server/control/forwarding-control.ts';
import { refusingOnFullDisk } from './server/control/full-disk.ts';
import { LeaderCalls } from './server/control/leader-calls.ts';
import { LeaderLink } from './server/control/leader-link.ts';
import { routedControl } from './server/control/routing.ts';
import { leaderLogs } from './server/leader-logs.ts';
import { createManagerServer } from './server/manager-services.ts';
import type { ControlApi, OperationContext } from './server/operations.ts';
import { authorizeForOlderLeader, guardOlderLeader, leaderControl } from './server/operations.ts';
import { kinds } from './store/kinds.ts';
import { guardedByLevel } from './store/level-guard.ts';
import { MemoryStore } from './store/memory-store.ts';
import type { AuditTrail, Commit, Kind, ReadTx, RequestId } from './store/types.ts';
import type { ManagerApi, ManagerComponents, ManagerStats } from './types.ts';

/** How long a manager that comes back waits for the others before it serves without them. */
const RESTART_WAIT_MS = 5_000;
/** How long one that begins or enters a cluster waits until it serves. */
const ENTRY_WAIT_MS = 30_000;
const LEAVE_TIMEOUT_MS = 10_000;
const STOP_LIMIT_MS = 5_000;
/** How long a read waits for an election before it uses the local store. */
const ELECTION_MS = 2_000;

/**
 * One manager: the replicated log and store, the gRPC server of port 2377, and the leader's work
 * while this one leads.
 *
 *   const manager = new Manager(components, { stateDir, listenAddr, advertiseAddr, mode });
 *   await manager.start();
 */
export class Manager implements ManagerApi {
  readonly control: ControlApi;
  readonly #components: ManagerComponents;
  readonly #init: ManagerInit;
  readonly #store: MemoryStore;
  readonly #server: RpcListener;
  readonly #leadership: LeadershipFollower<LeaderRole>;
  readonly #leaderLink: LeaderLink;
  readonly #leaderCalls: LeaderCalls;
  readonly #closing = new AbortController();
  #keys: KeyFile | undefined;
  #consensus: Consensus | undefined;
  #controllers: LocalControllers | undefined;
  #diskGuard: FullDiskGuard | undefined;
  #stopped: Promise<void> | undefined;

  constructor(components: ManagerComponents, init: ManagerInit) {
    this.#components = components;
    this.#init = init;
    // Each request that waits for a leader adds a listener.
    setMaxListeners(0, this.#closing.signal);
    this.#keys = components.keys;
    const { clock, logger, securityConfig: security, clientOptions } = components;
    this.#store = new MemoryStore({
      clock,
      yieldTurn: components.yieldTurn,
      logger: logger.child({ module: 'store' }),
      proposer: { propose: (data) => this.#running().propose(data) },
    });
    this.#leadership = new LeadershipFollower({
      clock,
      logger,
      createRole: () => this.#createRole(),
    });
    this.#leaderLink = new LeaderLink({
      consensus: this,
      security,
      clientOptions,
      yieldTurn: components.yieldTurn,
    });
    this.#leaderCalls = new LeaderCalls({
      clock,
      leader: () => this.#leaderLink.client(),
      learnCommit: (entry) => this.#consensus?.learnCommit(entry),
    });
    this.control = routedControl({
      clock,
      random: components.random,
      ready: () => this.#ledBySomebody(),
      target: (request) => this.#controlTarget(request),
    });
    this.#server = this.#createServer();
  }

  /** What this manager has on disk is locked with it; undefined while it is not locked. */
  get heldUnlockKey(): Uint8Array | undefined {
    return this.#keys?.unlockKey;
  }

  get quorumAlert(): AlertObject | undefined {
    return this.#controllers?.quorum.current();
  }

  get auditTrail(): AuditTrail {
    return this.#store.auditTrail;
  }

  get isLeader(): boolean {
    return this.#consensus?.isLeader ?? false;
  }

  /** Why this manager takes part in Raft no more, although nobody stopped or removed it. */
  get failure(): SwarmError | undefined {
    return this.#consensus?.failure;
  }

  get storageFault(): StorageFault | undefined {
    return this.#diskGuard?.fault;
  }

  /**
   * Rejects, with nothing left running: with SWM_FAILED_PRECONDITION when the address is taken, with
   * SWM_PERMISSION_DENIED when the others say that this node is no manager, and with whatever kept a
   * cluster from being begun or entered. After a restart without a quorum it resolves nevertheless,
   * so that the node can be looked at and recovered.
   */
  async start(): Promise<void> {
    try {
      const { signal } = this.#closing;
      this.#keys ??= await openManagerKeys(this.#components, this.#init, signal);
      // Before it joins: the leader looks whether somebody answers here.
      await this.#server.listen(this.#init.listenAddr);
      const { clusterId } = this.#components.securityConfig.identity;
      const stateMachine = guardedByLevel(this.#store, clusterId);
      const components = { ...this.#components, stateMachine, keys: this.#keys };
      const onFailure = (error: SwarmError) => this.#onFailure(error);
      const consensus = await openConsensus(components, this.#init, signal, onFailure);
      if (this.#closing.signal.aborted) {
        // Stopped in the meantime, when this was not there to be stopped.
        await consensus.stop();
        throw this.#closing.signal.reason;
      }
      this.#consensus = consensus;
      const local = { ...components, store: this.#store, consensus };
      const runRole = (runs: boolean): void => this.#leadership.follow(runs);
      const diskGuard = new FullDiskGuard({ ...local, runRole });
      this.#diskGuard = diskGuard;
      consensus.onMembers(() => this.#leaderLink.follow());
      consensus.onMembers(() => this.#leaderCalls.follow());
      this.#store.subscribe((commit) => {
        this.#followSnapshotPolicy(consensus, commit);
        consensus.setSwarmSize(this.#store.view((tx) => tx.count('node')));
      });
      await consensus.start();
      this.#controllers = new LocalControllers({ ...local, diskGuard }, this.#init.stateDir);
      await this.#controllers.start();
      await this.#serving(consensus);
    } catch (error) {
      await this.stop();
      // Its log is of no use: the next start enters anew, if this node is to be a manager.
      if (isSwarmError(error, 'SWM_NOT_MANAGER')) await this.discardState();
      throw error;
    }
  }

  /** Hands leadership over, and ends within 8 seconds. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  /** Removes the log and its keys, after which the TLS key must be readable without them. */
  async discardState(): Promise<void> {
    await this.#components.securityConfig.encryptKey(undefined);
    await removeManagerState(this.#init.stateDir, this.#components.files);
  }

  leader(): MemberStatus | undefined {
    return this.#consensus?.leader();
  }

  members(): readonly MemberStatus[] {
    return this.#consensus?.members() ?? [];
  }

  discoverPeers(addr: string): Promise<void> {
    return this.#running().discoverPeers(addr);
  }

  confirmRemoval(raftId: number): Promise<void> {
    return this.#running().confirmRemoval(raftId);
  }

  stats(): ManagerStats | undefined {
    const stats = this.#consensus?.stats();
    if (!stats) return undefined;
    const count = (tx: ReadTx) => Object.fromEntries(kinds.map((kind) => [kind, tx.count(kind)]));
    const controllers = this.#leadership.role?.controllerStats() ?? [];
    return { ...stats, controllers, objects: this.#store.view(count) as Record<Kind, number> };
  }

  async read<T>(view: (tx: ReadTx) => T, signal?: AbortSignal): Promise<T> {
    await this.#running().readIndex(signal);
    return this.#store.view(view);
  }

  async readLatest<T>(view: (tx: ReadTx) => T): Promise<T> {
    const reading = this.read(view);
    const isDone = await endsWithin(this.#components.clock, ELECTION_MS, reading).catch((error) => {
      if (isSwarmError(error, 'SWM_NO_LEADER')) return false;
      throw error;
    });
    return isDone || this.leader() ? reading : this.readLocal(view);
  }

  readLocal<T>(view: (tx: ReadTx) => T): T {
    return this.#store.view(view);
  }

  subscribe(listener: (commit: Commit) => void): () => void {
    return this.#store.subscribe(listener);
  }

  async *subscribeLogs(
    request: SubscribeLogsRequest,
    signal: AbortSignal,
  ): AsyncGenerator<LogMessage> {
    const ending = AbortSignal.any([signal, this.#closing.signal]);
    const { clock } = this.#components;
    const parts = { leadership: this.#leadership, leaderLink: this.#leaderLink };
    yield* leaderLogs({ clock, consensus: this.#running(), ...parts }, request, ending);
  }

  /** '' while managers are not locked. */
  async unlockKey(): Promise<string> {
    const { clusterId } = this.#components.securityConfig.identity;
    const cluster = await this.read((tx) => tx.get('cluster', clusterId));
    const key = cluster && unlockKeyOf(cluster);
    if (!key) return '';
    this.#controllers?.autolock.told(key);
    return formatUnlockKey(key);
  }

  /** Signs with the CA in the local store: managers with expired certificates cannot elect a leader. */
  async signOwnCertificate(csrPem: string, covering: Validity): Promise<string> {
    const { signer, cluster, identity } = this.#localCa();
    return signer.sign(cluster, csrPem, identity, covering);
  }

  async signAccessCertificate(csrPem: string, subject: AccessSubject): Promise<string> {
    const { signer, cluster, identity } = this.#localCa();
    const validityMs = subject.kind === 'user' ? subject.validityMs : undefined;
    return signer.signProfile(cluster, csrPem, accessProfile(subject, identity), validityMs);
  }

  #localCa() {
    const { clock, securityConfig } = this.#components;
    const { identity } = securityConfig;
    const cluster = this.readLocal((tx) => tx.get('cluster', identity.clusterId));
    if (!cluster) throw new SwarmError('SWM_UNAVAILABLE', 'This manager is starting.');
    return { signer: new NodeSigner({ clock, external: this.#external() }), cluster, identity };
  }

  async backup(options: { readonly local: boolean }): Promise<AsyncIterable<Buffer>> {
    const consensus = this.#running();
    const keys = this.#keys as KeyFile;
    if (!options.local) await consensus.readIndex();
    return writeBackup({ ...this.#components, store: this.#store, consensus, keys });
  }

  async leaveRaft(force: boolean): Promise<void> {
    const consensus = this.#running();
    // The last one takes the cluster with it.
    if (consensus.members().length <= 1) return;
    try {
      await retryRedirects(this.#components.clock, () => this.#leave(consensus));
    } catch (error) {
      if (!force) throw error;
      const details = { err: errorMessage(error) };
      this.#components.logger.warn(
        details,
        'left the Raft cluster without confirmation from the other managers',
      );
    }
  }

  async #leave(consensus: Consensus): Promise<void> {
    if (consensus.isLeader) return consensus.removeMember(consensus.raftId);
    const { signal } = this.#closing;
    const { clock } = this.#components;
    const options = { timeoutMs: LEAVE_TIMEOUT_MS, signal, clock };
    await callUnary(this.#leaderLink.client(), MembershipService.leave, {}, options);
  }

  async #stop(): Promise<void> {
    this.#closing.abort(new SwarmError('SWM_UNAVAILABLE', 'This manager is stopping.'));
    await this.#controllers?.stop();
    await this.#consensus?.stop();
    this.#diskGuard?.stop();
    await this.#stopLeading();
    this.#leaderCalls.close();
    this.#leaderLink.close();
    await this.#server.stop();
  }

  /** Nothing of the leader's can be written any more, so what hangs is left to end by itself. */
  async #stopLeading(): Promise<void> {
    const { clock, logger } = this.#components;
    if (await endsWithin(clock, STOP_LIMIT_MS, this.#leadership.stop())) return;
    logger.error('timed out stopping the leader components');
  }

  #running(): Consensus {
    if (this.#consensus) return this.#consensus;
    throw new SwarmError('SWM_UNAVAILABLE', 'This manager is starting.');
  }

  #onFailure(error: SwarmError): void {
    this.#components.logger.error({ err: error }, 'this manager failed');
    this.#init.onFailed?.();
  }

  /** Waits until this manager can be asked and told. */
  async #serving(consensus: Consensus): Promise<void> {
    const { mode } = this.#init;
    const waitMs = mode.type === 'restart' ? RESTART_WAIT_MS : ENTRY_WAIT_MS;
    const { clock, logger } = this.#components;
    const limit = deadline(clock, waitMs, this.#closing.signal);
    try {
      if (mode.type === 'bootstrap' || mode.type === 'force-new-cluster') {
        return await this.#leadership.started(limit.signal);
      }
      await waitForLeader({ clock, consensus }, waitMs, this.#closing.signal);
      if (consensus.isLeader) await this.#leadership.started(limit.signal);
      else await consensus.readIndex(limit.signal);
    } catch (error) {
      if (mode.type !== 'restart' || this.#closing.signal.aborted) throw error;
      const details = { err: errorMessage(error) };
      logger.warn(details, 'this manager restarted and has no leader yet');
    } finally {
      limit.cancel();
    }
  }

  #createRole(): LeaderRole {
    const { mode } = this.#init;
    const bootstrap = mode.type === 'bootstrap' ? mode : undefined;
    const components = {
      ...this.#components,
      store: this.#store,
      consensus: this.#running(),
      external: this.#external(),
      control: this.#controlHere(),
      clusterId: this.#components.securityConfig.identity.clusterId,
    };
    return new LeaderRole(components, { bootstrap });
  }

  async #ledBySomebody(): Promise<void> {
    const consensus = this.#running();
    if (this.failure) throw this.failure;
    await waitForNextLeader({ clock: this.#components.clock, consensus }, this.#closing.signal);
  }

  #controlTarget(request: RequestId): ControlApi {
    if (this.isLeader) return this.#clientControl(request);
    const { clock, yieldTurn } = this.#components;
    const store = this.#store;
    const leader = forwardingControl({ clock, calls: this.#leaderCalls, store, request });
    const catchUp = () => this.read(() => undefined);
    const authorized = authorizeForOlderLeader(leader, { clock, yieldTurn, store, catchUp });
    return guardOlderLeader(authorized, { store, leaderId: this.leader()?.nodeId ?? '' });
  }

  #clientControl(request?: RequestId): ControlApi {
    const [control, guard] = [this.#controlHere(request), this.#diskGuard];
    return guard ? refusingOnFullDisk(control, { store: this.#store, guard }) : control;
  }

  #controlHere(request?: RequestId): ControlApi {
    return leaderControl({
      request,
      sendProbe: this.#components.sendProbe,
      samples: this.#leadership.role?.samples,
      loadBarrier: this.#leadership.role?.dispatcher.loadBarrier,
      ...this.#controlContext(),
    });
  }

  #controlContext(): OperationContext {
    const { clock, random, securityConfig, yieldTurn, backupExecutor } = this.#components;
    const { clusterId } = securityConfig.identity;
    const external = this.#external();
    return {
      store: this.#store,
      members: this,
      clock,
      random,
      clusterId,
      external,
      yieldTurn,
      backupExecutor,
    };
  }

  #external(): ExternalCaComponents {
    const { securityConfig } = this.#components;
    return { post: httpsPost, tls: () => securityConfig.copy(undefined) };
  }

  #createServer(): RpcListener {
    return createManagerServer({
      ...this.#components,
      store: this.#store,
      consensus: () => this.#consensus,
      role: () => this.#leadership.role,
      control: (request) => this.#clientControl(request),
      routedControl: this.control,
      controlContext: this.#controlContext(),
      isLeader: () => this.isLeader,
      leader: () => this.#leaderLink.client(),
      onLeaderReplaced: (listener) => this.#leaderLink.onReplaced(listener),
      identity: () => this.#components.securityConfig.identity,
    });
  }

  #followSnapshotPolicy(consensus: Consensus, { changes, restored }: Commit): void {
    if (!restored && !changes.some(({ kind }) => kind === 'cluster')) return;
    const { clusterId } = this.#components.securityConfig.identity;
    const raft = this.#store.view((tx) => tx.get('cluster', clusterId))?.spec?.raft;
    if (!raft?.snapshotInterval) return;
    // An earlier release may have stored values with which the log would never be compacted.
    const { max } = CLUSTER_LIMITS.raftEntries;
    consensus.setSnapshotPolicy({
      interval: Math.min(raft.snapshotInterval, max),
      keep: Math.min(raft.logEntriesForSlowFollowers, max),
    });
  }
}
