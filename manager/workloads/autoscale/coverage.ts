import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import type { SampleReport } from '../../../proto/gen/swarm/samples.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { entryNodes } from '../../model/routes/config.ts';
import { entryError } from '../../model/routes/entry-status.ts';
import type { ReadTx } from '../../store/types.ts';

/** An older sample counts as missing. */
export const SAMPLE_TTL_MS = 2.5 * SAMPLE_PERIOD_MS;
/** After this silence, the clients of a failed entry node are taken to use the others. */
export const FAILED_ENTRY_TIMEOUT_MS = 120_000;
/** A report that is this late follows a lost one. */
const JITTER_MAX_MS = 0.75 * SAMPLE_PERIOD_MS;

/** Whether the leader sees all routed requests. Times are monotonic. */
export class TrafficCoverage {
  /** By entry node: its latest report on traffic, or else when one was first expected. */
  readonly #nodes = new Map<string, { readonly at: number; readonly hasReported: boolean }>();
  #hasGap = false;

  add(nodeId: string, { coversTraffic, durationMs }: SampleReport, now: number): void {
    if (!coversTraffic) return;
    const last = this.#nodes.get(nodeId);
    if (last && now - last.at > durationMs + JITTER_MAX_MS) this.#hasGap = true;
    this.#nodes.set(nodeId, { at: now, hasReported: true });
  }

  /** True if nothing was missed since the previous call. */
  check(tx: ReadTx, now: number): boolean {
    let isComplete = !this.#hasGap;
    let hasReports = false;
    this.#hasGap = false;
    const known = new Map(this.#nodes);
    this.#nodes.clear();
    for (const node of entryNodes(tx)) {
      const last = known.get(node.id) ?? { at: now, hasReported: false };
      this.#nodes.set(node.id, last);
      const silentMs = now - last.at;
      if (last.hasReported && silentMs <= SAMPLE_TTL_MS) hasReports = true;
      else if (silentMs < FAILED_ENTRY_TIMEOUT_MS || !(isDown(node) || entryError(node)))
        isComplete = false;
    }
    return isComplete && hasReports;
  }
}
