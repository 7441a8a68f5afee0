import { SwarmError } from '../../../common/base/errors.ts';

export const DEFAULT_HEARTBEAT_PERIOD_MS = 5_000;
/** A period is told to an agent with up to this part of it added or taken away, at random. */
export const HEARTBEAT_SPREAD = 0.1;
/** Periods without a heartbeat after which a node is down. */
export const GRACE_PERIODS = 3;
/** The same for nodes that a new leader has not heard of yet: their agents look for it. */
export const UNKNOWN_GRACE_PERIODS = 6;
/** The same once gossip declares the node dead too: one beat missed is proof enough. */
export const GOSSIP_DEAD_PERIODS = 1.5;
/** Who judges later than this was busy, and may have missed the heartbeats rather than the node sent none. */
export const LATENESS_MAX_MS = 1_000;
/**
 * The end of a grace period has its own timer, so that the event loop reads its sockets before a
 * node is marked down. One timer that expires near the end of a long stall would seem on time.
 */
export const FINAL_WAIT_MS = 1_000;
/** A node that is down this long will not bring its tasks back. */
export const ORPHAN_AFTER_MS = 24 * 60 * 60 * 1000;

const NODES_PER_EXTRA_GRACE_PERIOD = 100;
const EXTRA_GRACE_PERIODS_MAX = 10;

/**
 * Added to a grace period unless gossip confirms the failure. In a large swarm, silence often means
 * overloaded managers, and rescheduling the nodes' tasks would add to their load.
 */
export function extraGracePeriods(nodes: number): number {
  return Math.min(EXTRA_GRACE_PERIODS_MAX, Math.floor(nodes / NODES_PER_EXTRA_GRACE_PERIOD));
}

/** Registrations of one node within the window before it is asked to slow down. */
export const REGISTRATIONS_MAX = 3;
export const REGISTRATION_WINDOW_MS = 8_000;

/** How long changes are collected, counted from the first one. */
export const ASSIGNMENT_BATCH_MS = 10;
/** This many changes are sent without waiting for more. */
export const ASSIGNMENT_BATCH_MAX = 100;
/** A node's own record comes quickly: it may hold the addresses that its next task needs. */
export const SESSION_BATCH_MS = 5;
/** What all nodes are told alike: at least this long, and at most that. */
export const SHARED_BATCH_MS = 20;
export const SHARED_BATCH_MAX_MS = 1_000;
/** While nodes keep joining, the sessions are told this often: per session, and at the longest. */
export const JOIN_BROADCAST_MS_PER_SESSION = 4;
export const JOIN_BROADCAST_MAX_MS = 4_000;
export const STATUS_BATCH_MS = 20;
export const STATUS_BATCH_MAX = 10_000;

export const UNKNOWN_MESSAGE = 'Node moved to "unknown" state due to leadership change in cluster';

export function stoppedError(): SwarmError {
  return new SwarmError('SWM_UNAVAILABLE', 'dispatcher is stopped');
}
