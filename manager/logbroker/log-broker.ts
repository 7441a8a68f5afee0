import type { Clock, Timer } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { SwarmError } from '../../common/errors.ts';
import { newId } from '../../common/ids.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import type {
  PublishLogsMessage,
  SubscribeLogsMessage,
  SubscribeLogsRequest,
  SubscriptionMessage,
} from '../../proto/gen/swarm/logs.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';
import { nodeName } from '../model/node-name.ts';
import type { Commit, Store } from '../store/types.ts';
import { LineQueue } from './line-queue.ts';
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

const DOWN = 'is down';
const UNAVAILABLE = 'is not available';
const DISCONNECTED = 'disconnected unexpectedly';
const UNRESPONSIVE = `did not respond within ${RESPONSE_TIMEOUT_MS / 1000} s`;

/**
 * Brings the logs of services and tasks from the nodes that hold them to the clients that want
 * them. Leader only: all nodes have a session with the leader.
 */
export class LogBroker implements Startable {
  readonly #components: LogBrokerComponents;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #listeners = new Map<string, LineQueue<SubscriptionMessage>>();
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
    for (const { lines } of this.#subscriptions.values()) lines.close(stoppedError());
    for (const listener of this.#listeners.values()) listener.close(stoppedError());
  }

  /**
   * The lines of all tasks that the request selects, as they come. Ends when every node has sent
   * what it has, unless it is to follow; throws at the end when some of it is missing.
   */
  async *subscribe(
    request: SubscribeLogsRequest,
    signal: AbortSignal,
  ): AsyncGenerator<SubscribeLogsMessage> {
    if (!this.#running) throw stoppedError();
    const subscription = new Subscription(newId(this.#components.random), request);
    this.#subscriptions.set(subscription.id, subscription);
    const timeout = subscription.follow
      ? undefined
      : this.#components.clock.setTimer(RESPONSE_TIMEOUT_MS, () => this.#onTimeout(subscription));
    try {
      this.#open(subscription);
      for await (const messages of subscription.lines.read(signal)) yield { messages };
    } finally {
      timeout?.cancel();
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
    try {
      for await (const message of messages) {
        subscription ??= this.#subscriptions.get(message.subscriptionId);
        if (!subscription || subscription.id !== message.subscriptionId) {
          const text = `log subscription ${message.subscriptionId} does not exist`;
          throw new SwarmError('SWM_NOT_FOUND', text);
        }
        sources ??= new LogSources(this.#components.store, { nodeId, subscription });
        const lines = sources.own(message);
        if (message.close) {
          subscription.done(nodeId);
          return;
        }
        await subscription.add(nodeId, lines);
      }
    } finally {
      if (subscription) this.#abandon(subscription, nodeId, DISCONNECTED);
    }
  }

  #open(subscription: Subscription): void {
    const { selector, follow } = subscription;
    const selected = this.#components.store.view((tx) => selectNodes(tx, selector, follow));
    for (const taskId of selected.unscheduled) {
      subscription.lacks(`task ${taskId} has not been scheduled`);
    }
    const asked = [...selected.nodeIds].filter((nodeId) => subscription.ask(nodeId));
    for (const nodeId of asked) this.#push(subscription, nodeId);
    subscription.endIfComplete();
  }

  #push(subscription: Subscription, nodeId: string): void {
    const listener = this.#listeners.get(nodeId);
    const state = this.#components.store.view((tx) => tx.get('node', nodeId)?.status?.state);
    // A subscription that follows waits for the node to come back.
    const waits = subscription.follow;
    if (!waits && state === NodeState.DOWN) this.#abandon(subscription, nodeId, DOWN);
    else if (listener) void listener.push(subscription.message(nodeId));
    else if (!waits && !this.#gathering) this.#abandon(subscription, nodeId, UNAVAILABLE);
  }

  /** Stops waiting for the node's lines, if any are outstanding. */
  #abandon(subscription: Subscription, nodeId: string, reason: string): void {
    if (!subscription.concerns(nodeId)) return;
    const name = this.#components.store.view((tx) => nodeName(tx, nodeId));
    subscription.done(nodeId, `node ${name} ${reason}`);
  }

  #onTimeout(subscription: Subscription): void {
    for (const nodeId of subscription.nodeIds) {
      if (!subscription.hasResponded(nodeId)) this.#abandon(subscription, nodeId, UNRESPONSIVE);
    }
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
    subscription.lines.close();
    for (const nodeId of subscription.nodeIds) {
      void this.#listeners.get(nodeId)?.push(subscription.message(nodeId, true));
    }
  }

  #lost(nodeId: string, reason: string): void {
    for (const subscription of this.#subscriptions.values()) {
      this.#abandon(subscription, nodeId, reason);
    }
  }

  #onCommit(commit: Commit): void {
    if (this.#subscriptions.size === 0) return;
    for (const { kind, type, object } of commit.changes) {
      if (kind !== 'node') continue;
      if (type === 'remove') this.#lost(object.id, 'was removed');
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
        if (subscription.ask(task.nodeId)) this.#push(subscription, task.nodeId);
      }
    }
  }
}

function stoppedError(): SwarmError {
  return new SwarmError('SWM_LEADER_LOST', 'this manager is no longer the leader');
}
