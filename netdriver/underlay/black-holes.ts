import { FINDING_LIMITS } from '../../common/limits/findings.ts';
import type { ProbeResult } from '../base/types.ts';

/** Time for the other end to lower its own MTU. */
const PEER_GRACE_MS = 25_000;
/** Between two measurements of a known black hole, whose size may change. */
const REMEASURE_MS = 5 * 60_000;
/** A path that drops fragments loses every probe, and yet carries the containers' packets. */
const FALSE_ALARMS_MAX = 3;

export interface Measurement {
  /**
   * `wide`: nothing is dropped. `lowered`: this node has lowered its MTU. `unchanged`: it had, so the
   * peer's packets are dropped. `stuck`: it cannot.
   */
  readonly outcome: 'unknown' | 'wide' | 'lowered' | 'unchanged' | 'stuck';
  /** Of the underlay, in bytes. */
  readonly mtu?: number;
}

interface Hole {
  readonly mtu: number;
  readonly at: number;
  isConfirmed: boolean;
}

/** Decides from probes and measurements which paths to measure, and which to report. Times are monotonic. */
export class BlackHoles {
  readonly #suspects = new Set<string>();
  readonly #falseAlarms = new Map<string, number>();
  readonly #holes = new Map<string, Hole>();

  /** True if the path has become a suspect. */
  observe(nodeId: string, result: ProbeResult, now: number): boolean {
    if (result === 'passes') this.forget(nodeId);
    if (result !== 'drops-large' || this.#suspects.has(nodeId)) return false;
    const hole = this.#holes.get(nodeId);
    if (hole) hole.isConfirmed ||= now - hole.at >= PEER_GRACE_MS;
    if (hole && now - hole.at < REMEASURE_MS) return false;
    if ((this.#falseAlarms.get(nodeId) ?? 0) >= FALSE_ALARMS_MAX) return false;
    this.#suspects.add(nodeId);
    return true;
  }

  measured(nodeId: string, { outcome, mtu = 0 }: Measurement, at: number): void {
    const wasSuspect = this.#suspects.delete(nodeId);
    if (outcome === 'unknown') return;
    if (outcome === 'wide' && wasSuspect)
      this.#falseAlarms.set(nodeId, (this.#falseAlarms.get(nodeId) ?? 0) + 1);
    const isConfirmed = outcome === 'stuck' || this.#holes.get(nodeId)?.isConfirmed === true;
    if (outcome === 'wide' || outcome === 'lowered') this.#holes.delete(nodeId);
    else this.#holes.set(nodeId, { mtu, at, isConfirmed });
  }

  forget(nodeId: string): void {
    this.#suspects.delete(nodeId);
    this.#falseAlarms.delete(nodeId);
    this.#holes.delete(nodeId);
  }

  isSuspect(nodeId: string): boolean {
    return this.#suspects.has(nodeId);
  }

  /** Those that `confirmed` names come first. */
  nodeIds(): string[] {
    return [...new Set([...this.confirmed().map(({ nodeId }) => nodeId), ...this.#holes.keys()])];
  }

  confirmed(): { nodeId: string; mtu: number }[] {
    return [...this.#holes]
      .flatMap(([nodeId, { mtu, isConfirmed }]) => (isConfirmed ? [{ nodeId, mtu }] : []))
      .slice(0, FINDING_LIMITS.mtuBlackHoles.max);
  }
}
