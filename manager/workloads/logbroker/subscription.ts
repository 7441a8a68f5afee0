import { SwarmError } from '../../../common/base/errors.ts';
import type { GapReason } from '../../../common/docker/logs/annotations.ts';
import { type LogLane, LogMerge } from '../../../common/docker/logs/log-merge.ts';
import {
  LogMessage,
  type LogSelector,
  type SubscribeLogsRequest,
  type SubscriptionMessage,
} from '../../../proto/gen/swarm/logs.ts';
import type { Need } from './selection.ts';

interface AskedNode {
  need: Need;
  readonly lane: LogLane;
  /** It has opened its stream of lines. */
  hasResponded: boolean;
  /** It has sent all it has, or was given up. */
  isDone: boolean;
  /** It is below feature level 4. */
  isOutdated?: boolean;
  /** The time of its last line, where to go on after an interruption. */
  heard?: Date;
}

/** Why a node's lines are missing. */
export interface Absence {
  readonly nodeName: string;
  readonly reason: GapReason;
  /** Follows the node's name. */
  readonly text: string;
}

/** One client's request for logs, and how far the nodes are with it. */
export class Subscription {
  readonly id: string;
  readonly request: SubscribeLogsRequest;
  /** Cleared when `until` has passed. */
  follow: boolean;
  readonly #merge = new LogMerge();
  readonly #nodes = new Map<string, AskedNode>();
  readonly #reasons: string[] = [];
  /** One for each service and reason, or node and reason. They are sent after the backlog. */
  readonly #gaps = new Map<string, LogMessage>();
  /** For the gaps after that. */
  #lateGaps: LogLane | undefined;

  constructor(id: string, request: SubscribeLogsRequest) {
    this.id = id;
    this.request = request;
    this.follow = request.options?.follow ?? false;
  }

  get selector(): LogSelector {
    return this.request.selector ?? { serviceIds: [], nodeIds: [], taskIds: [] };
  }

  get nodeIds(): Iterable<string> {
    return this.#nodes.keys();
  }

  concerns(nodeId: string): boolean {
    return this.#nodes.has(nodeId);
  }

  needOf(nodeId: string): Need | undefined {
    return this.#nodes.get(nodeId)?.need;
  }

  /** False when the node was asked before. */
  ask(nodeId: string, need: Need): boolean {
    const known = this.#nodes.get(nodeId);
    if (known) known.need = need;
    else
      this.#nodes.set(nodeId, {
        need,
        lane: this.#merge.lane(),
        hasResponded: false,
        isDone: false,
      });
    if (!known && this.#lateGaps) this.release(nodeId);
    return !known;
  }

  hasResponded(nodeId: string): boolean {
    return this.#nodes.get(nodeId)?.hasResponded ?? false;
  }

  /** The lines of the other nodes no longer wait for this one's. */
  release(nodeId: string): void {
    this.#nodes.get(nodeId)?.lane.release();
  }

  /** Such a node marks neither the end of its backlog nor, when it follows, `until`. */
  markOutdated(nodeId: string): void {
    const node = this.#nodes.get(nodeId);
    if (node) node.isOutdated = true;
    if (this.follow) this.release(nodeId);
  }

  stopFollowing(): void {
    this.follow = false;
    for (const [nodeId, { isOutdated }] of this.#nodes) if (isOutdated) this.done(nodeId);
    this.endIfComplete();
  }

  /** The node will send no more, all of it or, with an absence, not. False if that was known. */
  done(nodeId: string, absence?: Absence): boolean {
    const node = this.#nodes.get(nodeId);
    if (!node || node.isDone) return false;
    node.isDone = true;
    node.lane.release();
    // No retry brings a removed node's lines back, so a client that can warn does not fail for them.
    const isFinal = absence?.reason === 'node-removed' && this.request.options?.annotates;
    if (absence && node.need === 'tasks' && !this.follow && !isFinal)
      this.lacks(`node ${absence.nodeName} ${absence.text}`);
    else if (absence) this.warn(nodeId, absence);
    this.endIfComplete();
    return true;
  }

  /** Tells a client that takes annotations about a node's missing lines, once. */
  warn(nodeId: string, { nodeName, reason }: Omit<Absence, 'text'>): void {
    if (!this.request.options?.annotates || this.needOf(nodeId) === 'search') return;
    this.#addGap(`${nodeId}/${reason}`, LogMessage.fromPartial({ gap: { reason, nodeName } }));
  }

  /** Something that was selected will not be heard of. */
  lacks(reason: string): void {
    this.#reasons.push(reason);
  }

  /** Unless it is to go on for ever, the subscription ends with the last node. */
  endIfComplete(): void {
    if (this.follow || [...this.#nodes.values()].some(({ isDone }) => !isDone)) return;
    this.close(this.#reasons.length > 0 ? incomplete(this.#reasons) : undefined);
  }

  close(error?: unknown): void {
    this.#merge.close(error);
  }

  /** Queues lines of a node; waits while the client is behind. */
  async add(nodeId: string, nodeName: string, messages: readonly LogMessage[]): Promise<void> {
    const node = this.#nodes.get(nodeId);
    if (!node) return;
    node.hasResponded = true;
    for (const { gap, ...message } of messages.filter((one) => one.gap)) {
      const key = `${message.origin?.serviceName}/${message.origin?.owner}/${gap?.reason}`;
      this.#addGap(key, { ...message, gap: gap && { ...gap, nodeName } });
    }
    const lines = messages.filter(({ gap }) => !gap);
    const last = lines.at(-1)?.timestamp;
    if (last) node.heard = last;
    await node.lane.push(lines);
  }

  /** The nodes' backlogs in order, then the gaps in them, then new lines as they come. */
  async *read(signal: AbortSignal): AsyncGenerator<LogMessage[]> {
    for await (const lines of this.#merge.read(signal)) {
      if (lines.length > 0) yield lines;
      else {
        this.#lateGaps = this.#merge.lane();
        this.#lateGaps.release();
        if (this.#gaps.size > 0) yield [...this.#gaps.values()];
      }
    }
  }

  /** What the node is told; one that was interrupted is not to begin from the beginning. */
  message(nodeId: string, close = false): SubscriptionMessage {
    const heard = this.#nodes.get(nodeId)?.heard;
    const options = this.request.options;
    const rest = heard && options && { tail: 0, since: new Date(heard.getTime() + 1) };
    return {
      id: this.id,
      selector: this.selector,
      options: options && { ...options, ...rest },
      close,
    };
  }

  #addGap(key: string, gap: LogMessage): void {
    const known = this.#gaps.get(key);
    if (!known || (gap.timestamp ?? 0) > (known.timestamp ?? 0)) this.#gaps.set(key, gap);
    if (!known) void this.#lateGaps?.push([gap]);
  }
}

function incomplete(reasons: readonly string[]): SwarmError {
  return new SwarmError(
    'SWM_UNAVAILABLE',
    'warning: incomplete log stream. some logs could not be retrieved for the following reasons: ' +
      reasons.join(', '),
  );
}
