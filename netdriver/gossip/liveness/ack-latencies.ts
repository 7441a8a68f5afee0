import {
  CHECKS_PER_TURN,
  FAST_ACK_MS,
  MONITORED_PEERS,
  PROBE_INTERVAL_MS,
  TIMEOUT_MULTIPLIER_MAX,
} from '../constants.ts';

/** What remains of a slow ack with each one that follows: half of it after seven seconds. */
const DECAY = 0.9;
/** After this many fast acks in a row, the slow ones came from a partition, not from busy machines. */
const CALM = { acks: 3, ms: 50 } as const;
/** Where not every peer is probed each turn, older samples say nothing of the present. */
const RECENT_MS = 3 * PROBE_INTERVAL_MS;

interface Latency {
  /** The slowest ack of late. */
  readonly ms: number;
  readonly fastAcks: number;
  readonly at: number;
}

/** Derives from the peers' median ack latency how much longer than usual a probe may take. */
export class AckLatencies {
  readonly #latencies = new Map<string, Latency>();
  #multiplier = 1;

  get multiplier(): number {
    return this.#multiplier;
  }

  add(nodeId: string, tookMs: number, { now, peers }: { now: number; peers: number }): void {
    const before = this.#latencies.get(nodeId);
    const fastAcks = tookMs <= CALM.ms ? (before?.fastAcks ?? 0) + 1 : 0;
    const rememberedMs = fastAcks < CALM.acks ? (before?.ms ?? 0) * DECAY : 0;
    this.#latencies.set(nodeId, { ms: Math.max(tookMs, rememberedMs), fastAcks, at: now });
    const areAllProbed = peers <= CHECKS_PER_TURN;
    const samples: number[] = [];
    for (const [id, { at, ms }] of this.#latencies) {
      if (areAllProbed || now - at <= RECENT_MS) samples.push(ms);
      else this.#latencies.delete(id);
    }
    // A single slow peer must not pass for the majority.
    while (samples.length < (areAllProbed ? peers : MONITORED_PEERS)) samples.push(0);
    const median = samples.sort((a, b) => a - b)[Math.floor((samples.length - 1) / 2)] ?? 0;
    this.#multiplier = Math.min(TIMEOUT_MULTIPLIER_MAX, Math.max(1, median / FAST_ACK_MS));
  }

  forget(nodeId: string): void {
    this.#latencies.delete(nodeId);
  }
}
