import type { RouteTable } from '../../netdriver/index.ts';
import {
  type AssignmentsMessage,
  AssignmentsMessage_Type as Type,
} from '../../proto/gen/swarm/dispatcher.ts';
import type { VirtualHost } from '../../proto/gen/swarm/routes.ts';

/** Assembles the pages of route table updates, so that the proxy never sees a partial table. */
export class AssignedRoutes {
  readonly #apply: (table: RouteTable | undefined) => void;
  #hosts: ReadonlyMap<string, VirtualHost> = new Map();
  #staged: VirtualHost[] = [];
  #digest: string | undefined;

  constructor(apply: (table: RouteTable | undefined) => void) {
    this.#apply = apply;
  }

  /** Spares a new leader from sending the same table again. */
  get digest(): string | undefined {
    return this.#digest;
  }

  clear(): void {
    this.#hosts = new Map();
    this.#staged = [];
    this.#digest = undefined;
    this.#apply(undefined);
  }

  take({ type, routes }: AssignmentsMessage): void {
    if (type === Type.COMPLETE) this.#staged = [];
    if (!routes) return;
    this.#staged.push(...routes.hosts);
    if (routes.more) return;
    const hosts = new Map(routes.reset ? [] : this.#hosts);
    for (const host of routes.removed) hosts.delete(host);
    for (const message of this.#staged.splice(0)) hosts.set(message.host, message);
    this.#hosts = hosts;
    this.#digest = routes.digest;
    this.#apply(routes.settings && { settings: routes.settings, hosts });
  }
}
