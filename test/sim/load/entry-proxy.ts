import { Listeners } from '../../../common/async/listeners.ts';
import { noCounts } from '../../../manager/workloads/canary/analysis/counts.ts';
import type { RouteTable } from '../../../netdriver/index.ts';
import type { HostRoute } from '../../../proto/gen/swarm/routes.ts';
import type { TrafficSample } from '../../../proto/gen/swarm/samples.ts';
import {
  countResponse,
  type Response,
} from '../../unit/manager/workloads/canary/analysis/traffic-model.ts';

function noCounters() {
  return { stable: noCounts(), canary: noCounts(), canaryId: '', busyMs: 0 };
}

/** The route table and counters of a node's proxy, which outlives the daemon. */
export class EntryProxy {
  table: RouteTable | undefined;
  readonly onHeld = new Listeners<[]>();
  /** By service ID, like the counters. */
  readonly held = new Map<string, number>();
  readonly #counters = new Map<string, ReturnType<typeof noCounters>>();
  #takenAt = 0;

  routeOf(name: string): HostRoute | undefined {
    const routes = [...(this.table?.hosts.values() ?? [])].flatMap((host) => host.routes);
    return routes.find(({ serviceName }) => serviceName === name);
  }

  count(serviceId: string, canaryId: string | undefined, response: Response): void {
    const counters = this.#counters.get(serviceId) ?? noCounters();
    this.#counters.set(serviceId, counters);
    if (canaryId && canaryId !== counters.canaryId)
      Object.assign(counters, { canaryId, canary: noCounts() });
    countResponse(canaryId ? counters.canary : counters.stable, response);
    counters.busyMs += response.ms;
  }

  take(now: number): TrafficSample[] {
    const samples = [...new Set([...this.#counters.keys(), ...this.held.keys()])].map(
      (serviceId) => {
        const { busyMs, ...counts } = this.#counters.get(serviceId) ?? noCounters();
        const held = this.held.get(serviceId) ?? 0;
        const concurrency = held + busyMs / Math.max(1, now - this.#takenAt);
        return { serviceId, ...counts, concurrency, open: held, held };
      },
    );
    this.#counters.clear();
    this.#takenAt = now;
    return samples;
  }

  powerOff(): void {
    this.table = undefined;
    this.held.clear();
    this.#counters.clear();
  }
}
