import type { Clock, Timer } from '../../../../common/async/clock.ts';
import type { Random } from '../../../../common/base/random.ts';
import {
  extraGracePeriods,
  FINAL_WAIT_MS,
  GOSSIP_DEAD_PERIODS,
  GRACE_PERIODS,
  HEARTBEAT_SPREAD,
  LATENESS_MAX_MS,
  UNKNOWN_GRACE_PERIODS,
} from '../constants.ts';

/** What the gossip of this manager's node says of the life of the others. */
export interface GossipOpinion {
  members(): readonly { readonly nodeId: string; readonly alive: boolean }[];
  onMembers(listener: (nodeId: string, alive: boolean) => void): () => void;
}

export interface LivenessComponents {
  readonly clock: Clock;
  readonly random: Random;
  /** The heartbeat period of the cluster, milliseconds; asked anew at every beat. */
  readonly period: () => number;
  /** The number of nodes in the swarm. */
  readonly swarmSize: () => number;
  /** Whether the machine of a node is up, though its daemon does not answer. */
  readonly isMachineUp: (nodeId: string) => Promise<boolean>;
  /** Called once; the node is not watched any more. */
  readonly onDead: (nodeId: string) => void;
}

interface Watched {
  lastBeat: number;
  period: number;
  gracePeriods: number;
  /** Its daemon is away, for an upgrade say, and its containers go on: it gets all of its grace. */
  restarting: boolean;
  timer: Timer | undefined;
  /** When the pending timer expires, in monotonic milliseconds. */
  firesAt?: number | undefined;
}

/**
 * Decides from heartbeats and gossip which nodes are dead. A node is dead after a grace period of silence.
 * That period is short if gossip reports the node dead too and its host does not answer.
 */
export class Liveness {
  readonly #components: LivenessComponents;
  readonly #nodes = new Map<string, Watched>();
  /** Node id to the nodes whose gossip has it dead. */
  readonly #deadBy = new Map<string, Set<string>>();

  constructor(components: LivenessComponents) {
    this.#components = components;
  }

  /** Expects a node that has not registered with this leader. */
  expect(nodeId: string): void {
    this.#watch(nodeId, UNKNOWN_GRACE_PERIODS);
  }

  /** Notes a sign of life. Returns the time until the next is due, milliseconds. */
  beat(nodeId: string): number {
    return this.#watch(nodeId, GRACE_PERIODS).period;
  }

  /** Restarts the grace period of a node, if it has one, `delayMs` from now. */
  renew(nodeId: string, delayMs: number): void {
    const watched = this.#nodes.get(nodeId);
    if (watched) this.#watch(nodeId, watched.gracePeriods, delayMs);
  }

  /** Notes that the gossip of node `by` has the node dead, or not any more. */
  gossip(nodeId: string, dead: boolean, by: string): void {
    const reporters = this.#deadBy.get(nodeId) ?? new Set();
    if (dead) reporters.add(by);
    else reporters.delete(by);
    if (reporters.size > 0) this.#deadBy.set(nodeId, reporters);
    else this.#deadBy.delete(nodeId);
    this.#arm(nodeId);
  }

  forget(nodeId: string): void {
    this.#nodes.get(nodeId)?.timer?.cancel();
    this.#nodes.delete(nodeId);
  }

  stop(): void {
    for (const nodeId of [...this.#nodes.keys()]) this.forget(nodeId);
  }

  #watch(nodeId: string, gracePeriods: number, delayMs = 0): Watched {
    const { clock, random, period } = this.#components;
    const spread = 1 + (2 * random.float() - 1) * HEARTBEAT_SPREAD;
    const watched: Watched = {
      lastBeat: clock.monotonic() + delayMs,
      period: period() * spread,
      gracePeriods,
      restarting: false,
      timer: this.#nodes.get(nodeId)?.timer,
    };
    this.#nodes.set(nodeId, watched);
    this.#arm(nodeId);
    return watched;
  }

  #arm(nodeId: string): void {
    const watched = this.#nodes.get(nodeId);
    if (!watched) return;
    const { clock, swarmSize } = this.#components;
    const isEarly = this.#deadBy.has(nodeId) && !watched.restarting;
    const grace = isEarly
      ? GOSSIP_DEAD_PERIODS
      : watched.gracePeriods + extraGracePeriods(swarmSize());
    const now = clock.monotonic();
    // An overdue timer is about to notice the stall, which a new one would hide.
    if (now - (watched.firesAt ?? now) > LATENESS_MAX_MS) return;
    const due = Math.max(now, watched.lastBeat + grace * watched.period);
    const checkAt = (at: number, isFinal: boolean) => {
      watched.firesAt = at;
      watched.timer = clock.setTimer(at - clock.monotonic(), () => {
        watched.firesAt = undefined;
        const firedAt = clock.monotonic();
        if (firedAt - at > LATENESS_MAX_MS) {
          // This manager stalled: heartbeats that came meanwhile are still to be read.
          watched.lastBeat = firedAt + (1 - grace) * watched.period;
          this.#arm(nodeId);
        } else if (!isFinal) checkAt(firedAt + FINAL_WAIT_MS, true);
        else if (isEarly) void this.#doubt(nodeId, watched);
        else this.#bury(nodeId);
      });
    };
    watched.timer?.cancel();
    if (due - now > FINAL_WAIT_MS) checkAt(due - FINAL_WAIT_MS, false);
    else checkAt(due, true);
  }

  /** Gossip has it dead: is it the machine, or only the daemon? */
  async #doubt(nodeId: string, watched: Watched): Promise<void> {
    const isUp = await this.#components.isMachineUp(nodeId);
    // Heard of meanwhile: then it is armed anew.
    if (this.#nodes.get(nodeId) !== watched || !this.#deadBy.has(nodeId)) return;
    watched.restarting = isUp;
    if (isUp) this.#arm(nodeId);
    else this.#bury(nodeId);
  }

  #bury(nodeId: string): void {
    this.#nodes.delete(nodeId);
    this.#components.onDead(nodeId);
  }
}
