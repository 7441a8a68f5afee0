import { unlessAborted } from '../../../common/async/abort.ts';
import { sleep } from '../../../common/async/clock.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { isRemovedFromSwarm } from '../../../common/cluster/removed-node.ts';
import type {
  AssignmentsRequest,
  SessionMessage,
  SessionRequest,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { Peer } from '../../../proto/gen/swarm/types.ts';
import type { AgentComponents, AgentInit } from '../components.ts';
import type { SessionState } from '../types.ts';
import { Backoff } from './backoff.ts';
import type { ManagerConnection } from './connection.ts';
import { KnownPeers } from './known-peers.ts';
import { type Attempt, ManagerDialer } from './manager-dialer.ts';
import { RegistrationTimeout } from './registration-timeout.ts';
import { Remotes } from './remotes.ts';
import { runSession, type SessionHandlers } from './session.ts';

/** What the agent sends in one session, and how it handles the leader's assignments. */
export interface SessionPlan extends Omit<AssignmentsRequest, 'sessionId'> {
  readonly request: Omit<SessionRequest, 'sessionId' | 'peerListDigest'>;
  readonly handlers: Omit<SessionHandlers, 'onMessage' | 'onHeartbeatPeriod'>;
}

interface Components extends Pick<AgentComponents, 'clock' | 'dial' | 'logger' | 'random'> {
  /** Called before each attempt. */
  readonly beginSession: () => SessionPlan;
  readonly onConnected: () => void;
  readonly onState: (state: SessionState) => void;
  readonly onDisconnected: () => void;
  /** The node was removed from the swarm. */
  readonly onRemoved: () => void;
}

/** Ends a session because the node has something new to tell of itself. */
export class Redescribed extends Error {}

/** Keeps a session with the leader: picks a manager, registers, and retries with backoff. */
export class SessionLoop {
  state: SessionState | undefined;
  sessionId: string;
  connection: ManagerConnection | undefined;
  connectionError = '';
  readonly remotes: Remotes;
  readonly dialer: ManagerDialer;
  readonly #components: Components;
  readonly #init: AgentInit;
  readonly #peers = new KnownPeers();
  readonly #registrationTimeout = new RegistrationTimeout();
  readonly #waiters: ((connection: ManagerConnection) => void)[] = [];
  #redescribe = new AbortController();
  /** The manager of the present session or attempt. */
  #target = '';
  #heartbeatPeriodMs = 0;

  constructor(components: Components, init: AgentInit) {
    this.#components = components;
    this.#init = init;
    this.sessionId = init.sessionId ?? '';
    const { clock, dial, random } = components;
    const onChange = init.onPeers ?? (() => undefined);
    this.remotes = new Remotes({ random, onChange }, { peers: init.peers });
    this.dialer = new ManagerDialer({
      clock,
      dial,
      remotes: this.remotes,
      localManager: () => init.localManager?.(),
    });
  }

  suggestManager({ nodeId, addr }: Peer): void {
    const known = this.state?.managers.find(({ peer }) => peer?.nodeId === nodeId)?.peer?.addr;
    const hasMoved = known === this.#target && known !== addr;
    if (this.connection && !hasMoved) return;
    this.dialer.suggest(addr);
    // The connection to its former address would only time out.
    if (hasMoved) this.reconnect();
  }

  reconnect(): void {
    this.connection = undefined;
    this.dialer.closeIdle();
    this.endSession();
  }

  /** The loop then registers again. */
  endSession(): void {
    this.#redescribe.abort(new Redescribed());
  }

  connected(signal: AbortSignal): Promise<ManagerConnection> {
    if (this.connection) return Promise.resolve(this.connection);
    const connected = new Promise<ManagerConnection>((resolve) => this.#waiters.push(resolve));
    return unlessAborted(connected, signal);
  }

  async run(stopping: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#components;
    const backoff = new Backoff(random);
    while (!stopping.aborted) {
      let attempt: Attempt | undefined;
      const sessionId = this.sessionId;
      try {
        attempt = this.dialer.next();
        await this.#runSession(attempt, stopping);
      } catch (error) {
        if (sessionId !== this.sessionId) {
          // Heartbeats time out at different moments anyway, and have used up much of the grace period.
          if (isSwarmError(error, 'SWM_TIMEOUT')) backoff.reset();
          else backoff.spread(this.state?.gossipPeers.length ?? 0, this.#heartbeatPeriodMs);
        }
        // Neither is a failure. A redescribed node dials again, since its certificate may be new.
        if (stopping.aborted || error instanceof Redescribed) {
          attempt?.connection.close();
          continue;
        }
        if (attempt) this.dialer.failed(attempt, error);
        if (isSwarmError(error, 'SWM_PERMISSION_DENIED')) this.#init.onRefused?.(error.message);
        if (isRemovedFromSwarm(errorMessage(error))) this.#components.onRemoved();
        this.connectionError = `${attempt ? `${attempt.addr}: ` : ''}${errorMessage(error)}`;
        this.#init.onSessionFailed?.();
        logger.info({ manager: attempt?.addr, err: errorMessage(error) }, 'session ended');
      }
      await sleep(clock, backoff.next(), stopping).catch(() => undefined);
    }
  }

  async #runSession(attempt: Attempt, stopping: AbortSignal): Promise<never> {
    const { clock } = this.#components;
    const { addr, connection } = attempt;
    this.#target = addr;
    this.#redescribe = new AbortController();
    const signal = AbortSignal.any([stopping, this.#redescribe.signal]);
    const { handlers: own, request, ...held } = this.#components.beginSession();
    const handlers: SessionHandlers = {
      ...own,
      onMessage: (message) => {
        if (message.sessionId !== this.sessionId) this.#established(attempt, message.sessionId);
        this.#learn(message, addr);
      },
      onHeartbeatPeriod: (ms) => {
        this.#heartbeatPeriodMs = ms;
      },
    };
    const resumed = { sessionId: this.sessionId, peerListDigest: this.#peers.digest };
    const init = { ...held, request: { ...request, ...resumed } };
    try {
      const registrationTimeout = this.#registrationTimeout;
      return await runSession({ connection, clock, registrationTimeout, handlers }, init, signal);
    } finally {
      if (this.connection === connection) this.connection = undefined;
      this.#components.onDisconnected();
    }
  }

  #established(attempt: Attempt, sessionId: string): void {
    const { addr, connection } = attempt;
    this.sessionId = sessionId;
    this.connection = connection;
    this.connectionError = '';
    this.dialer.succeeded(attempt);
    this.#components.onConnected();
    this.#init.onRefused?.(undefined);
    this.#components.logger.info({ manager: addr }, 'session established');
    for (const waiter of this.#waiters.splice(0)) waiter(connection);
  }

  #learn(message: SessionMessage, target: string): void {
    this.remotes.replace(message.managers, target);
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
    this.state = state;
    this.#components.onState(state);
  }
}
