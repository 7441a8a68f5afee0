import { setMaxListeners } from 'node:events';
import type { ApiAccessLogEntry } from '../../../common/api/routes.ts';
import { sleep } from '../../../common/async/clock.ts';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { AccessLogQuery } from '../../../netdriver/index.ts';
import type { LogScope } from './log-scope.ts';
import { type EntryNode, type EntryProxies, queryNodes } from './proxies.ts';

/** How often to subscribe to new or recovered nodes. The backlog is merged during the first period. */
const RESUBSCRIBE_MS = 1_000;

interface Components extends Pacing {
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly nodes: () => readonly EntryNode[];
  readonly proxies: () => EntryProxies;
}

/** Merges the access logs of the entry nodes, for one request. */
export class AccessLogs {
  readonly #components: Components;
  readonly #scope: LogScope;
  readonly #tail: number;
  #backlog: ApiAccessLogEntry[] = [];
  /** Set once entries go to the client as they arrive. */
  #send: ((entry: ApiAccessLogEntry) => void) | undefined;

  constructor(components: Components, scope: LogScope, tail: number) {
    this.#components = components;
    this.#scope = scope;
    this.#tail = tail;
  }

  /** The newest entries of all nodes, in time order. */
  async recent(): Promise<{ entries: ApiAccessLogEntry[]; failures: Map<EntryNode, string> }> {
    const proxies = this.#components.proxies();
    const failures = await queryNodes(this.#components, this.#components.nodes(), (node, signal) =>
      this.#read(proxies, node, { tail: this.#tail, follow: false }, signal),
    );
    return { entries: this.#newest(), failures };
  }

  /** Rejects when the signal aborts, or this node is no longer a manager. */
  async follow(send: (entry: ApiAccessLogEntry) => void): Promise<never> {
    const { clock, logger, nodes, signal } = this.#components;
    setMaxListeners(0, signal);
    const subscribed = new Set<string>();
    if (this.#tail === 0) this.#send = send;
    for (let tail = this.#tail; ; tail = 0) {
      const proxies = this.#components.proxies();
      for (const node of nodes().filter(({ id, isDown }) => !isDown && !subscribed.has(id))) {
        subscribed.add(node.id);
        void this.#read(proxies, node, { tail, follow: true }, signal)
          .catch((error) =>
            logger.debug({ node: node.name, err: errorMessage(error) }, 'access log stream failed'),
          )
          .finally(() => subscribed.delete(node.id));
      }
      await sleep(clock, RESUBSCRIBE_MS, signal);
      for (const entry of this.#newest()) send(entry);
      [this.#backlog, this.#send] = [[], send];
    }
  }

  async #read(
    proxies: EntryProxies,
    node: EntryNode,
    query: AccessLogQuery,
    signal: AbortSignal,
  ): Promise<void> {
    const { routes, hosts, includes } = this.#scope;
    const slices = new TimeSlices(this.#components, 'api: access logs');
    for await (const entry of proxies.logs(node.id, { ...query, routes, hosts }, signal)) {
      if (includes(entry)) this.#add({ ...entry, Node: node.name });
      if (slices.isUsedUp) await slices.next();
    }
  }

  #add(entry: ApiAccessLogEntry): void {
    if (this.#send) this.#send(entry);
    else if (this.#backlog.push(entry) > 2 * this.#tail) this.#backlog = this.#newest();
  }

  #newest(): ApiAccessLogEntry[] {
    const sorted = this.#backlog.sort((a, b) => Number(a.Time > b.Time) - Number(a.Time < b.Time));
    return sorted.slice(Math.max(0, sorted.length - this.#tail));
  }
}
