import { addHistogram, quantileMs } from '../../../../common/workloads/samples/latency.ts';
import type { RequestCounts, SampleReport } from '../../../../proto/gen/swarm/samples.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Point } from './ring.ts';

type Version = 'stable' | 'canary';

interface Totals {
  /** By node ID. */
  readonly traffic: Map<string, { requests: number; errors: number }>;
  /** By task ID. */
  readonly cpu: Map<string, { busyMs: number; sampledMs: number }>;
  readonly latency: number[];
}

/**
 * The reports of one step. Each source is divided by the time that its own reports cover, so
 * neither a lost report nor one more in this step than in the next shows as a change in load.
 */
export class StepTotals {
  /** By the ID of an entry node. */
  readonly #coveredMs = new Map<string, number>();
  /** By service ID. */
  readonly #totals = { stable: new Map<string, Totals>(), canary: new Map<string, Totals>() };

  add(tx: ReadTx, nodeId: string, report: SampleReport): void {
    if (report.coversTraffic) this.#addTraffic(nodeId, report);
    for (const { serviceId, taskId, cpuCores } of report.tasks) {
      if (cpuCores === undefined || report.durationMs === 0) continue;
      const { cpu } = this.#totalsOf(
        serviceId,
        tx.get('task', taskId)?.canary ? 'canary' : 'stable',
      );
      const sum = cpu.get(taskId) ?? { busyMs: 0, sampledMs: 0 };
      sum.busyMs += cpuCores * report.durationMs;
      sum.sampledMs += report.durationMs;
      cpu.set(taskId, sum);
    }
  }

  has(serviceId: string, version: Version): boolean {
    return this.#totals[version].has(serviceId);
  }

  /** `isCounted` says whether entry nodes count the service's requests. */
  point(serviceId: string, version: Version, replicas: number, isCounted: boolean): Point {
    const { traffic, cpu, latency = [] } = this.#totals[version].get(serviceId) ?? {};
    let requests = traffic?.size || (isCounted && this.#coveredMs.size > 0) ? 0 : NaN;
    let errors = requests;
    for (const [nodeId, sum] of traffic ?? []) {
      const seconds = (this.#coveredMs.get(nodeId) || Infinity) / 1_000;
      requests += sum.requests / seconds;
      errors += sum.errors / seconds;
    }
    let cpuCores = cpu?.size || replicas === 0 ? 0 : NaN;
    for (const { busyMs, sampledMs } of cpu?.values() ?? []) cpuCores += busyMs / sampledMs;
    const quantile = (rank: number) => (latency.some(Boolean) ? quantileMs(latency, rank) : NaN);
    return { requests, errors, medianMs: quantile(0.5), p95Ms: quantile(0.95), cpuCores, replicas };
  }

  #addTraffic(nodeId: string, report: SampleReport): void {
    this.#coveredMs.set(nodeId, (this.#coveredMs.get(nodeId) ?? 0) + report.durationMs);
    for (const { serviceId, stable, canary, uncompared = 0 } of report.traffic) {
      const count = (
        version: Version,
        { requests = 0, errors = 0, latency = [] }: Partial<RequestCounts> = {},
      ) => {
        if (requests === 0) return;
        const totals = this.#totalsOf(serviceId, version);
        const sum = totals.traffic.get(nodeId) ?? { requests: 0, errors: 0 };
        sum.requests += requests;
        sum.errors += errors;
        totals.traffic.set(nodeId, sum);
        addHistogram(totals.latency, latency);
      };
      count('stable', stable);
      count('canary', canary);
      // Entry nodes do not say which version the canary header selected.
      count('stable', { requests: uncompared });
    }
  }

  #totalsOf(serviceId: string, version: Version): Totals {
    const all = this.#totals[version];
    const totals = all.get(serviceId) ?? { traffic: new Map(), cpu: new Map(), latency: [] };
    all.set(serviceId, totals);
    return totals;
  }
}
