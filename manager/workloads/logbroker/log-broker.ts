import type { Clock, Timer } from '../../../common/async/clock.ts';
import type { Startable } from '../../../common/async/startable.ts';
import { abbreviate } from '../../../common/base/abbreviate.ts';
import { invalid, MESSAGE_LENGTH_MAX, SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import type { GapReason } from '../../../common/docker/logs/annotations.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type {
  PublishLogsMessage,
  SubscribeLogsMessage,
  SubscribeLogsRequest,
  SubscriptionMessage,
} from '../../../proto/gen/swarm/logs.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import type { Commit, Store } from '../../store/types.ts';
import { LineQueue } from './line-queue.ts';
import { LogHolders } from './log-holders.ts';
import { LogSources } from './log-sources.ts';
import { selectNodes, selects } from './selection.ts';
import { Subscription } from './subscription.ts';

export interface LogBrokerComponents {
  readonly store: Store;
  readonly random: Random;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Subscriptions that a node has not taken yet; more means that it does not listen. */
const LISTENER_CAPACITY = 1_024;
/** Within which the nodes come to a new leader. */
const NODE_CONNECT_TIMEOUT_MS = 10_000;
/** A frozen or partitioned node keeps its connection open, and is marked down only later. */
const RESPONSE_TIMEOUT_MS = 10_000;

/** For a node that is not known to have any of the logs. */
const SEARCH_TIMEOUT_MS = 3_000;
/** How long the other nodes' lines wait for a node's first response, to be merged with its lines. */
const MERGE_TIMEOUT_MS = 2_000;

/** Why a node's lines are missing. */
interface Cause {
  readonly reason: GapReason;
  readonly text: string;
}

const DOWN: Cause = { reason: 'node-down', text: 'is down' };
const REMOVED: Cause = { reason: 'node-removed', text: 'was removed' };
const UNAVAILABLE: Cause = { reason: 'node-unavailable', text: 'is not available' };
const DISCONNECTED: Cause = { ...UNAVAILABLE, text: 'disconnected unexpectedly' };
const UNRESPONSIVE: Cause = {
  ...UNAVAILABLE,
  text: `did not respond within ${RESPONSE_TIMEOUT_MS / 1000} s`,
};
const OUTDATED: Cause = {
  reason: 'node-outdated',
  text: 'runs a release before 0.4.0, which cannot search logs',
};

/**
 * Brings the logs of services and tasks from the nodes that hold them to the clients that want
 * them. Leader only: all nodes have a session with the leader.
 */
export class LogBroker implements Startable {
  readonly #components: LogBrokerComponents;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #listeners = new Map<string, LineQueue<SubscriptionMessage>>();
  readonly #holders = new LogHolders();
  #unsubscribe: () => void = () => undefined;
  #running = false;
  /** While nodes may still be on their way to this leader. */
  #gathering: Timer | undefined;

  constructor(components: LogBrokerComponents) {
    this.#components = components;
  }

  async start(): Promise<void> {
    const { clock, store } = this.#components;
    this.#running = true;
    this.#unsubscribe = store.subscribe((commit) => this.#onCommit(commit));
    this.#gathering = clock.setTimer(NODE_CONNECT_TIMEOUT_MS, () => this.#onGathered());
  }

  async stop(): Promise<void> {
    this.#running = false;
    this.#gathering?.cancel();
    this.#unsubscribe();
    for (const subscription of this.#subscriptions.values()) subscription.close(stoppedError());
    for (const listener of this.#listeners.values()) listener.close(stoppedError());
  }

  /**
   * The lines of all tasks that the request selects, by time. Ends when every node has sent
   * what it has, unless it is to follow; throws at the end when some of it is missing.
   */
  async *subscribe(
    request: SubscribeLogsRequest,
    signal: AbortSignal,
  ): AsyncGenerator<SubscribeLogsMessage> {
    if (!this.#running) throw stoppedError();
    const subscription = new Subscription(newId(this.#components.random), request);
    this.#subscriptions.set(subscription.id, subscription);
    this.#open(subscription);
    const timers = this.#timersOf(subscription);
    try {
      for await (const messages of subscription.read(signal)) yield { messages };
    } finally {
      for (const timer of timers) timer.cancel();
      this.#close(subscription);
    }
  }

  /** What the node is asked for, from now on. A node has one listener: a new one ends the last. */
  async *listen(nodeId: string, signal: AbortSignal): AsyncGenerator<SubscriptionMessage> {
    if (!this.#running) throw stoppedError();
    const listener = new LineQueue<SubscriptionMessage>({ capacity: LISTENER_CAPACITY });
    this.#listeners
      .get(nodeId)
      ?.close(new SwarmError('SWM_UNAVAILABLE', 'the node opened a new subscription stream'));
    this.#listeners.set(nodeId, listener);
    for (const subscription of this.#subscriptions.values()) {
      if (subscription.concerns(nodeId)) void listener.push(subscription.message(nodeId));
    }
    try {
      yield* listener.read(signal);
    } finally {
      if (this.#listeners.get(nodeId) === listener) {
        this.#listeners.delete(nodeId);
        this.#lost(nodeId, DISCONNECTED);
      }
    }
  }

  /**
   * Takes the lines of one node for one subscription. Throws SWM_PERMISSION_DENIED when they are of
   * other tasks than its own or it was not asked for them, SWM_NOT_FOUND when nobody wants them any more.
   */
  async publish(nodeId: string, messages: AsyncIterable<PublishLogsMessage>): Promise<void> {
    let subscription: Subscription | undefined;
    let sources: LogSources | undefined;
    let isFirst = true;
    try {
      for await (const message of messages) {
        subscription ??= this.#subscriptions.get(message.subscriptionId);
        if (!subscription || subscription.id !== message.subscriptionId) {
          const text = `log subscription ${message.subscriptionId} does not exist`;
          throw new SwarmError('SWM_NOT_FOUND', text);
        }
        sources ??= new LogSources(this.#components.store, { nodeId, subscription });
        const lines = sources.own(message);
        if (isFirst && !message.searches && !this.#acceptsOutdated(subscription, nodeId)) return;
        isFirst = false;
        if (message.error)
          subscription.close(invalid(abbreviate(message.error, MESSAGE_LENGTH_MAX)));
        if (message.close) {
          subscription.done(nodeId);
          return;
        }
        await subscription.add(nodeId, this.#nameOf(nodeId), lines);
        if (message.isCaughtUp) subscription.release(nodeId);
      }
    } finally {
      if (subscription) this.#abandon(subscription, nodeId, DISCONNECTED);
    }
  }

  #open(subscription: Subscription): void {
    const { request, selector } = subscription;
    const selected = this.#components.store.view((tx) =>
      selectNodes(tx, this.#holders, selector, request.options),
    );
    for (const taskId of selected.unscheduled) {
      subscription.lacks(`task ${taskId} has not been scheduled`);
    }
    const asked = selected.nodes;
    for (const [nodeId, need] of asked) subscription.ask(nodeId, need);
    for (const nodeId of asked.keys()) this.#push(subscription, nodeId);
    subscription.endIfComplete();
  }

  #timersOf(subscription: Subscription): Timer[] {
    const { clock } = this.#components;
    const asked = [...subscription.nodeIds];
    const forSilent = (ms: number, act: (nodeId: string) => void) =>
      clock.setTimer(ms, () => {
        for (const nodeId of asked) if (!subscription.hasResponded(nodeId)) act(nodeId);
      });
    const giveUp = (nodeId: string) => this.#abandon(subscription, nodeId, UNRESPONSIVE);
    const timers = [
      forSilent(MERGE_TIMEOUT_MS, (nodeId) => subscription.release(nodeId)),
      forSilent(SEARCH_TIMEOUT_MS, (nodeId) => {
        if (subscription.needOf(nodeId) === 'search') giveUp(nodeId);
      }),
      forSilent(RESPONSE_TIMEOUT_MS, giveUp),
    ];
    const until = subscription.request.options?.until;
    if (!subscription.follow || !until) return timers;
    return [
      ...timers,
      clock.setTimer(until.getTime() - clock.now(), () => subscription.stopFollowing()),
    ];
  }

  #push(subscription: Subscription, nodeId: string): void {
    const listener = this.#listeners.get(nodeId);
    const node = this.#components.store.view((tx) => tx.get('node', nodeId));
    // A subscription that follows resumes with a node that comes back.
    if (node?.status?.state === NodeState.DOWN) this.#abandon(subscription, nodeId, DOWN);
    else if (listener) void listener.push(subscription.message(nodeId));
    else if (!node) this.#abandon(subscription, nodeId, REMOVED);
    else if (!this.#gathering || subscription.needOf(nodeId) === 'search')
      this.#abandon(subscription, nodeId, UNAVAILABLE);
  }

  /** A node below feature level 4 ignores a pattern, and sends its lines in no order and without end. */
  #acceptsOutdated(subscription: Subscription, nodeId: string): boolean {
    const { grep, listsTasks } = subscription.request.options ?? {};
    if (grep || listsTasks) {
      this.#abandon(subscription, nodeId, OUTDATED);
      void this.#listeners.get(nodeId)?.push(subscription.message(nodeId, true));
      return false;
    }
    if (subscription.needOf(nodeId) === 'kept')
      subscription.warn(nodeId, { ...OUTDATED, nodeName: this.#nameOf(nodeId) });
    subscription.markOutdated(nodeId);
    return true;
  }

  /** Stops waiting for the node's lines, if any are outstanding. */
  #abandon(subscription: Subscription, nodeId: string, cause: Cause): void {
    if (!subscription.concerns(nodeId)) return;
    const absence = { ...cause, nodeName: this.#nameOf(nodeId) };
    const wasAwaited = subscription.done(nodeId, subscription.follow ? undefined : absence);
    const isNews = wasAwaited ? cause !== DISCONNECTED : cause === DOWN || cause === REMOVED;
    // A follower is not told of an interruption, after which the node resumes.
    if (subscription.follow && isNews) subscription.warn(nodeId, absence);
  }

  #nameOf(nodeId: string): string {
    return (
      this.#holders.removedName(nodeId) ?? this.#components.store.view((tx) => nodeName(tx, nodeId))
    );
  }

  #onGathered(): void {
    this.#gathering = undefined;
    for (const subscription of this.#subscriptions.values()) {
      const absent = [...subscription.nodeIds].filter((nodeId) => !this.#listeners.has(nodeId));
      for (const nodeId of absent) this.#abandon(subscription, nodeId, UNAVAILABLE);
    }
  }

  #close(subscription: Subscription): void {
    this.#subscriptions.delete(subscription.id);
    subscription.close();
    for (const nodeId of subscription.nodeIds) {
      void this.#listeners.get(nodeId)?.push(subscription.message(nodeId, true));
    }
  }

  #lost(nodeId: string, reason: Cause): void {
    for (const subscription of this.#subscriptions.values()) {
      this.#abandon(subscription, nodeId, reason);
    }
  }

  #onCommit(commit: Commit): void {
    const { clock, store } = this.#components;
    const exists = (id: string) => store.view((tx) => tx.get('service', id) !== undefined);
    for (const change of commit.changes) this.#holders.note(change, clock.now(), exists);
    if (this.#subscriptions.size === 0) return;
    for (const { kind, type, object } of commit.changes) {
      if (kind !== 'node') continue;
      if (type === 'remove') this.#lost(object.id, REMOVED);
      else if (object.status?.state === NodeState.DOWN) this.#lost(object.id, DOWN);
    }
    this.#followNewTasks(commit);
  }

  /** Extends the subscriptions that follow to nodes that get their first selected task. */
  #followNewTasks({ changes }: Commit): void {
    const following = [...this.#subscriptions.values()].filter(({ follow }) => follow);
    if (following.length === 0) return;
    for (const change of changes) {
      if (change.kind !== 'task' || change.type === 'remove' || !change.object.nodeId) continue;
      const task = change.object;
      for (const subscription of following) {
        if (!selects(subscription.selector, task)) continue;
        if (subscription.ask(task.nodeId, 'tasks')) this.#push(subscription, task.nodeId);
      }
    }
  }
}

function stoppedError(): SwarmError {
  return new SwarmError('SWM_LEADER_LOST', 'this manager is no longer the leader');
}
