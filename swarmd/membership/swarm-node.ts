import { waitFor } from '../../common/async/abort.ts';
import { conflict, errorMessage, isSwarmError, SwarmError } from '../../common/base/errors.ts';
import {
  type ManagerApi,
  type ManagerMode,
  parseUnlockKey,
  SecurityConfig,
  unlockKeyNeeded,
} from '../../manager/index.ts';
import type { NetDriverApi } from '../../netdriver/index.ts';
import { NodeSpec_Availability } from '../../proto/gen/swarm/specs.ts';
import { NodeRole } from '../../proto/gen/swarm/types.ts';
import { type AgentApi, type EngineApi, sweepContainers } from '../../worker/index.ts';
import type {
  InitRequest,
  JoinRequest,
  RecoverRequest,
  SwarmNodeApi,
  SwarmNodeState,
  SystemInfo,
} from '../api/node-api.ts';
import { extendSession } from './addresses/extend-session.ts';
import { connectTo, isTokenOf, refuseOtherSpec, repointedRecord } from './addresses/repoint.ts';
import { Changes } from './changes.ts';
import type { Membership, MembershipComponents } from './membership.ts';
import { MembershipFactory } from './membership-factory.ts';
import {
  clearLeftovers,
  type NodeRecord,
  readNodeRecord,
  removeMembership,
  swarmDir,
  writeNodeRecord,
} from './node-files.ts';
import { amendedRecord, managerAddr, nodeRecord, relocated } from './node-record.ts';
import { NodeState } from './node-state.ts';
import { recoverMembership } from './recovery.ts';
import { hasSameAddresses } from './relocation.ts';
import { StartAttempts } from './start-attempts.ts';

/** As Docker: after this `join` answers, and goes on in the background. */
const JOIN_TIMEOUT_MS = 20_000;

export interface SwarmNodeInit {
  readonly stateDir: string;
  readonly gossipPort: number;
}

/**
 * This machine as a node: in no swarm, or in one. Changes of membership (init, join, leave) happen
 * one at a time; what is half-made when one fails is removed before it is reported.
 */
export class SwarmNode implements SwarmNodeApi {
  readonly #components: MembershipComponents;
  readonly #init: SwarmNodeInit;
  readonly #factory: MembershipFactory;
  readonly #changes: Changes;
  readonly #status = new NodeState();
  readonly #starts: StartAttempts;

  constructor(components: MembershipComponents, init: SwarmNodeInit) {
    this.#components = components;
    this.#init = init;
    this.#changes = new Changes(components);
    this.#factory = new MembershipFactory(components, {
      ...init,
      managers: () => this.#status.membership?.managers,
      onChange: () => this.#status.notify(),
      restart: (membership, record) => {
        if (membership !== this.#status.membership || this.#changes.isBusy) return;
        this.#changes
          .run(() => this.#restart(record))
          .catch((error: unknown) => this.#status.set('error', errorMessage(error)));
      },
    });
    this.#starts = new StartAttempts({
      ...components,
      status: this.#status,
      reload: async ({ record, unlockKey }) =>
        this.#restore(await this.#relocated(record), unlockKey),
      isFinal: (error) => this.#isUnreadable(error),
    });
  }

  get engine(): EngineApi {
    return this.#components.engine;
  }

  get netdriver(): NetDriverApi {
    return this.#components.netdriver;
  }

  /** Milliseconds since the epoch; undefined outside a swarm. */
  get certificateExpiry(): number | undefined {
    return this.#status.membership?.securityConfig.notAfter;
  }

  get manager(): ManagerApi | undefined {
    return this.#status.manager;
  }

  /** Undefined outside a swarm, and while the node is locked. */
  get agent(): AgentApi | undefined {
    return this.#status.membership?.agent;
  }

  get managerDialer(): Pick<Membership, 'managers' | 'dialApiTunnel'> | undefined {
    return this.#status.membership;
  }

  systemInfo(): SystemInfo {
    return this.#components.systemInfo();
  }

  /** See `AgentApi`. */
  async neededImages(keys: readonly string[], isLocalOnly: boolean): Promise<string[]> {
    return this.#agentIfMember()?.neededImages(keys, isLocalOnly) ?? [];
  }

  async claimedVolumes(): Promise<string[]> {
    return this.#agentIfMember()?.claimedVolumes() ?? [];
  }

  async mountingServices(volume: string): Promise<readonly string[] | undefined> {
    const agent = this.#agentIfMember();
    return agent ? agent.mountingServices(volume) : [];
  }

  async flushVolumes(): Promise<void> {
    await this.agent?.flushVolumes();
  }

  /** Throws on a locked or damaged node, which is in a swarm without knowing what that needs. */
  #agentIfMember(): AgentApi | undefined {
    const { localNodeState } = this.state();
    if (localNodeState === 'inactive') return undefined;
    if (this.agent) return this.agent;
    throw new SwarmError('SWM_UNAVAILABLE', `the node's swarm state is ${localNodeState}`);
  }

  /** To be called when `systemInfo` has changed. */
  refreshDescription(): void {
    this.#status.membership?.refreshDescription();
  }

  state(): SwarmNodeState {
    return this.#status.state();
  }

  onState(listener: () => void): () => void {
    return this.#status.onChange(listener);
  }

  /**
   * Takes up the membership of the last run, if there was one. Managers may be away. One that is
   * damaged is reported by `state`, and can be left: containers go on all the same.
   */
  async start(): Promise<void> {
    const { stateDir } = this.#init;
    const { logger } = this.#components;
    const status = this.#status;
    await clearLeftovers(stateDir);
    try {
      const stored = await readNodeRecord(stateDir);
      // A proxy may have outlived a membership whose files were deleted.
      if (!stored) return this.#components.netdriver.proxy.setRoutes(undefined);
      if (stored.unfinished) {
        logger.warn('the daemon exited during swarm initialization: removing the incomplete state');
        return await removeMembership(stateDir);
      }
      const record = await this.#relocated(stored);
      status.set('pending');
      status.membership = await this.#restore(record);
      if (status.membership) this.#starts.begin(status.membership);
    } catch (error) {
      if (!this.#isUnreadable(error)) throw error;
    }
  }

  async stop(): Promise<void> {
    const reason = new SwarmError('SWM_UNAVAILABLE', 'the daemon is shutting down');
    this.#starts.close();
    await this.#changes.interrupt(reason);
    await this.#status.membership?.stop();
  }

  init(request: InitRequest): Promise<string> {
    return this.#changes.run(async (signal) => {
      const status = this.#status;
      if (status.locked) throw unlockKeyNeeded();
      if (status.damage) throw status.damage;
      const { membership: present } = status;
      if (request.forceNewCluster && present) {
        return this.#forceNewCluster(request, present, signal);
      }
      const record = nodeRecord(request, request.dataPathPort, []);
      const { stateDir } = this.#init;
      await removeMembership(stateDir);
      const securityConfig = await SecurityConfig.bootstrap(
        this.#factory.securityComponents(record),
        { stateDir: swarmDir(stateDir), caConfig: request.spec.caConfig },
      );
      const membership = this.#factory.create(record, securityConfig, {
        type: 'bootstrap',
        spec: request.spec,
        availability: request.availability,
        defaultAddressPool: request.defaultAddrPool,
        subnetSize: request.subnetSize,
        dataPathPort: record.dataPathPort,
        routes: this.#components.netdriver.hostRoutes,
      });
      await this.#enter(membership, { ...record, unfinished: true }, signal);
      return membership.nodeId;
    });
  }

  join(request: JoinRequest): Promise<void> {
    return this.#changes.runWithin(JOIN_TIMEOUT_MS, async (signal) => {
      const record = nodeRecord(request, 0, request.remoteAddrs.map(managerAddr));
      const { stateDir } = this.#init;
      const status = this.#status;
      await removeMembership(stateDir);
      status.set('pending');
      let securityConfig: SecurityConfig | undefined;
      try {
        securityConfig = await SecurityConfig.join(this.#factory.securityComponents(record), {
          stateDir: swarmDir(stateDir),
          remotes: record.managers,
          token: request.joinToken,
          availability: request.availability ?? NodeSpec_Availability.ACTIVE,
          signal,
        });
        const mode: ManagerMode = { type: 'join', remotes: record.managers };
        await this.#enter(this.#factory.create(record, securityConfig, mode), record, signal);
      } catch (error) {
        if (!status.membership) {
          await removeMembership(stateDir);
          // If it got a certificate, it uses it to have its node removed again.
          await securityConfig?.withdraw();
          // The request may have been answered already, saying that joining goes on in the background.
          const why = signal.aborted ? '' : `joining a swarm failed: ${errorMessage(error)}`;
          status.set('inactive', why);
        }
        throw error;
      }
    });
  }

  async repoint(request: JoinRequest): Promise<boolean> {
    const status = this.#status;
    const old = status.membership;
    if (!old || request.remoteAddrs.length === 0 || !isTokenOf(old, request.joinToken))
      return false;
    // Its Raft log is behind what the original has acknowledged.
    if (old.record.cloneOf && old.role === NodeRole.MANAGER) throw conflict(status.error);
    const remotes = request.remoteAddrs.map(managerAddr);
    const { cloneOf: _, ...record } = repointedRecord(old.record, request);
    const needsRestart = status.phase !== 'active' || !hasSameAddresses(record, old.record);
    const isKnown = remotes.every((addr) => record.managers.includes(addr));
    if (!needsRestart && isKnown && old.agent?.isConnected) return false;
    const check = { remotes, isNeeded: needsRestart || !old.agent?.isConnected };
    await this.#changes.run(async (signal) => {
      const isChecked = await refuseOtherSpec(old, request, check);
      if (needsRestart) {
        await this.#restart(record);
        if (status.phase === 'pending') await this.#attempted(signal);
      } else old.agent?.reconnect();
      if (!status.membership) throw status.damage ?? unlockKeyNeeded();
      await connectTo(this.#components.clock, status.membership, remotes, signal);
      if (!isChecked) await refuseOtherSpec(status.membership, request, check);
    });
    return true;
  }

  /** Also ends an attempt to join that is under way. */
  async leave(force: boolean): Promise<void> {
    const reason = new SwarmError('SWM_UNAVAILABLE', 'cancelled by a request to leave the swarm');
    const interrupted = await this.#changes.interrupt(reason);
    await this.#changes.run(async () => {
      await this.#starts.end();
      const status = this.#status;
      const { membership } = status;
      if (status.damage && !force) throw status.damage;
      if (status.locked || status.damage) return this.#leaveUnopened();
      if (!membership) {
        if (interrupted) return;
        throw new SwarmError('SWM_NOT_MANAGER', 'This node is not part of a swarm');
      }
      await membership.leave(force);
      this.#discardSnapshots();
      status.membership = undefined;
      await removeMembership(this.#init.stateDir);
      status.set('inactive');
    });
  }

  /** A manager that has no quorum yet is unlocked all the same: it serves when it has one. */
  unlock(key: string): Promise<void> {
    return this.#changes.run(async (signal) => {
      const status = this.#status;
      if (!status.locked) throw conflict('swarm is not locked');
      const record = await this.#relocated(status.locked.record);
      const membership = await this.#restore(record, parseUnlockKey(key));
      if (!membership)
        throw new SwarmError('SWM_INTERNAL', 'the certificate of this node is missing');
      status.open();
      status.membership = membership;
      status.set('pending');
      this.#starts.begin(membership);
      await this.#attempted(signal);
    });
  }

  recover(request: RecoverRequest): Promise<string> {
    return this.#changes.run(async (signal) => {
      const { stateDir } = this.#init;
      const wanted = nodeRecord(request, 0, []);
      const init = { stateDir, record: wanted };
      const { record, unlockKey } = await recoverMembership(this.#components, request, init);
      const membership = await this.#restore(record, unlockKey);
      if (!membership) throw new SwarmError('SWM_INTERNAL', 'the recovered state is missing');
      await this.#enter(membership, record, signal);
      return membership.nodeId;
    });
  }

  /** Resolves once the first attempt to start succeeded; rejects when it failed. */
  async #attempted(signal: AbortSignal): Promise<void> {
    const status = this.#status;
    await waitFor(signal, (resolve) =>
      this.onState(() => {
        if (status.phase !== 'pending') resolve();
      }),
    );
    if (status.phase === 'active') return;
    const message = `swarm component could not be started: ${status.error || status.phase}`;
    throw new SwarmError('SWM_UNAVAILABLE', message);
  }

  /** Starts a new membership whole, or leaves nothing of it behind. */
  async #enter(membership: Membership, record: NodeRecord, signal: AbortSignal): Promise<void> {
    const status = this.#status;
    await writeNodeRecord(this.#init.stateDir, record);
    status.set('pending');
    status.membership = membership;
    try {
      await membership.start();
      await membership.ready(signal);
      await membership.keep();
      status.set('active');
    } catch (error) {
      status.membership = undefined;
      await membership.leave(true).catch((failure: unknown) => {
        this.#components.logger.warn({ err: errorMessage(failure) }, 'undoing a failed join');
      });
      await removeMembership(this.#init.stateDir);
      status.set('inactive');
      throw error;
    }
  }

  /** If so, it is reported, and not tried again: another try would find the same. */
  #isUnreadable(error: unknown): boolean {
    if (!isSwarmError(error, 'SWM_DAMAGED', 'SWM_NEWER_FORMAT')) return false;
    this.#components.logger.error({ err: error.message }, 'the swarm state cannot be loaded');
    this.#status.damaged(error);
    return true;
  }

  /** Undefined when this machine is locked and `unlockKey` is not given. */
  async #restore(record: NodeRecord, unlockKey?: Uint8Array): Promise<Membership | undefined> {
    try {
      return await this.#factory.load(record, unlockKey);
    } catch (error) {
      if (!isSwarmError(error, 'SWM_LOCKED')) throw error;
      const identity = await SecurityConfig.peek(swarmDir(this.#init.stateDir));
      this.#status.lock({ nodeId: identity?.nodeId ?? '', record });
      return undefined;
    }
  }

  #relocated(record: NodeRecord): Promise<NodeRecord> {
    return relocated(record, { stateDir: this.#init.stateDir, logger: this.#components.logger });
  }

  /** Restarts gossip, the manager and the agent with another record. Containers keep running. */
  async #restart(record: NodeRecord): Promise<void> {
    const { clock, logger } = this.#components;
    await this.#starts.end();
    const old = this.#status.membership;
    if (!old) return;
    const [was, is] = [old.record.advertiseAddr, record.advertiseAddr];
    if (was !== is) logger.warn({ was, is }, 'the address of this machine has changed');
    const sessionId = record.cloneOf ? '' : (old.agent?.sessionId ?? '');
    if (sessionId) extendSession(clock, old, sessionId);
    this.#status.set('pending');
    await old.stop();
    await writeNodeRecord(this.#init.stateDir, record).catch((error: unknown) => {
      logger.warn({ err: errorMessage(error) }, 'failed to store the address of this node');
    });
    await this.#resume(record, old.unlockKey, sessionId);
  }

  /** Loads and starts the membership on disk again. */
  async #resume(
    record: NodeRecord,
    unlockKey: Uint8Array | undefined,
    sessionId?: string,
  ): Promise<void> {
    const status = this.#status;
    try {
      status.membership = await this.#restore(record, unlockKey);
      if (status.membership) this.#starts.begin(status.membership, sessionId);
    } catch (error) {
      if (!this.#isUnreadable(error)) status.set('error', errorMessage(error));
    }
  }

  /** Locked or damaged, it has no agent: the containers of its tasks are ended from outside. */
  async #leaveUnopened(): Promise<void> {
    const { engine, logger, netdriver } = this.#components;
    if (this.#status.locked?.record.cloneOf) await engine.volumes.stamps.disown();
    await sweepContainers({ engine, logger }, new Set());
    await engine.taskLogs.clear();
    this.#discardSnapshots();
    await netdriver.leaveSwarm();
    this.#status.open();
    await removeMembership(this.#init.stateDir);
    this.#status.set('inactive');
  }

  /** In the background: a large snapshot takes long to remove. */
  #discardSnapshots(): void {
    const { engine, logger } = this.#components;
    engine.snapshots.discard().catch((err: unknown) => {
      logger.warn({ err }, 'failed to remove volume snapshots');
    });
  }

  async #forceNewCluster(
    request: InitRequest,
    { nodeId, role }: Membership,
    signal: AbortSignal,
  ): Promise<string> {
    if (role !== NodeRole.MANAGER) {
      throw new SwarmError('SWM_NOT_MANAGER', `node ${nodeId} is not a manager of its swarm`, {
        hint: 'run it on a node that was a manager: only managers store the swarm state',
      });
    }
    await this.#starts.end();
    const status = this.#status;
    const old = status.membership;
    if (!old) throw status.damage ?? unlockKeyNeeded();
    const record = amendedRecord(old.record, request);
    await old.stop();
    status.set('pending');
    let membership: Membership | undefined;
    try {
      membership = await this.#factory.load(record, old.unlockKey, { type: 'force-new-cluster' });
      status.membership = membership;
      await membership.start();
      await membership.ready(signal);
    } catch (error) {
      await membership?.stop().catch(() => undefined);
      await this.#resume(old.record, (membership ?? old).unlockKey);
      throw error;
    }
    status.set('active');
    await writeNodeRecord(this.#init.stateDir, membership.record);
    return membership.nodeId;
  }
}
