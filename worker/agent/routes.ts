import { Trigger } from '../../common/async/trigger.ts';
import type { RouteTable } from '../../netdriver/index.ts';
import {
  type AssignmentsMessage,
  AssignmentsMessage_Type as Type,
} from '../../proto/gen/swarm/dispatcher.ts';
import type { VirtualHost } from '../../proto/gen/swarm/routes.ts';

type Apply = (table: RouteTable | undefined, onLoaded?: () => void) => void;

/** Assembles the pages of route table updates, so that the proxy never sees a partial table. */
export class AssignedRoutes {
  /** Fires when `loaded` changes. */
  readonly loads = new Trigger();
  readonly #apply: Apply;
  #table: RouteTable | undefined;
  #staged: VirtualHost[] = [];
  #digest: string | undefined;
  #session: { loaded?: number } = {};

  constructor(apply: Apply) {
    this.#apply = apply;
  }

  /** Spares a new leader from sending the same table again. */
  get digest(): string | undefined {
    return this.#digest;
  }

  /** The serial of this session's last table that the proxy has loaded. */
  get loaded(): number | undefined {
    return this.#session.loaded;
  }

  /** Each leader has its own serials. */
  beginSession(): void {
    this.#session = {};
  }

  clear(): void {
    this.#table = undefined;
    this.#staged = [];
    this.#digest = undefined;
    this.#apply(undefined);
  }

  take({ type, routes }: AssignmentsMessage): void {
    if (type === Type.COMPLETE) this.#staged = [];
    if (!routes) return;
    this.#staged.push(...routes.hosts);
    if (routes.more) return;
    const { digest, serial, settings } = routes;
    const hosts = new Map(routes.reset ? [] : this.#table?.hosts);
    for (const host of routes.removed) hosts.delete(host);
    for (const message of this.#staged.splice(0)) hosts.set(message.host, message);
    // An unchanged table keeps its identity, so that the proxy does not render it again.
    if (digest !== this.#digest) this.#table = settings && { settings, hosts };
    this.#digest = digest;
    const session = this.#session;
    this.#apply(this.#table, () => {
      if (!serial || serial <= (session.loaded ?? 0)) return;
      session.loaded = serial;
      this.loads.fire();
    });
  }
}
