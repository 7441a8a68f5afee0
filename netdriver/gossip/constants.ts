import { RESPONSE_LIMITS } from '../../common/limits/http.ts';

/** Milliseconds unless the name says otherwise. */

/** Local changes of this long go out as one message per network. */
export const COALESCE_MS = 100;
/** Between publications ahead of their tick. Together with the ticks they stay within the rate that peers accept. */
export const EXPEDITE_GAP_MS = 250;
/** What a tick is later than this is time in which this node could hear nobody. */
export const TICK_MAX_MS = 2 * COALESCE_MS;
/** Anti-entropy with a random peer: what gossipsub lost (it has no history) is late by this much. */
export const SYNC_INTERVAL_MS = 5_000;
/** How often a node looks for what it may forget. */
export const REAP_INTERVAL_MS = 5_000;
/** After this long, or this many deletions, a node sees to it that they can be forgotten. */
export const TOMBSTONE_MS = 30 * 60_000;
export const TOMBSTONES_MAX = 1_000;
/** How long rows that were written anew have to reach everybody: a dozen rounds of anti-entropy. */
export const TOMBSTONE_GC_DELAY_MS = 60_000;
/** Between attempts to connect to a peer that is not connected. */
export const RECONNECT_MIN_MS = 500;

/** How often a node checks others, and how many of them: each of a few, or some of many. */
export const PROBE_INTERVAL_MS = 1_000;
export const CHECKS_PER_TURN = 5;
/** With more peers than CHECKS_PER_TURN, a node probes only this many in every turn. */
export const MONITORED_PEERS = 2;
/** How long an accused node has to refute, before all that are not its neighbours connect to probe it. */
export const REFUTATION_MS = 300;
/** How long an answer may take before others are asked to try. */
export const PROBE_TIMEOUT_MS = 500;
export const INDIRECT_PROBES = 3;
/** Others that must fail to reach a node too before it is soon taken for dead. */
export const CONFIRMATIONS = 2;
/** How long a node must have been silent to be dead: when others confirm it, and when nobody does. */
export const CONFIRMED_SILENCE_MS = 1_500;
export const LONE_SILENCE_MS = 6_000;
/** A connection that was silent for longer is given up, so that the next one starts afresh. */
export const DISCONNECT_AFTER_MS = 5_000;
/** Answers that take this long are no reason to be more patient; and how much more patient one may get. */
export const FAST_ACK_MS = 300;
export const TIMEOUT_MULTIPLIER_MAX = 5;
/** How long a node that returns may take to tell what it has: the others may need it. */
export const CATCH_UP_MS = 1_000;
/** Checks of nodes out of their turn that are under way at once: each may need a new connection. */
export const URGENT_CHECKS_MAX = 32;

export const SYNC_TIMEOUT_MS = 10_000;
/** Relays between two nodes without a direct path. The limit also ends routing loops. */
export const RELAY_HOPS_MAX = 3;
/** The blocked peers that a node's announcement lists. */
export const BLOCKED_PEERS_MAX = 16;

/** A message of gossipsub is dropped silently above 4 MiB; rows go out in pieces well below. */
export const PIECE_BYTES_MAX = 128 * 1024;
/** More of them wait, unless one network alone has so many pieces. */
export const MESSAGES_PER_TICK = 10;
/** A piece, and its last row. Whoever sends more wants to keep others busy with reading. */
export const MESSAGE_BYTES_MAX = 256 * 1024;
/** Rows in one request or answer; who needs more asks again. */
export const SYNC_ENTRIES_BYTES = 3 * 1024 * 1024;
/** The rest is for digests and statements: those of a thousand nodes on dozens of networks. */
export const REQUEST_BYTES_MAX = 4 * 1024 * 1024;
export const RESPONSE_BYTES_MAX = RESPONSE_LIMITS.gossipResponse.max;

/** Container ids have 64 characters, and the largest records are those with hundreds of ports. */
export const KEY_LENGTH_MAX = 256;
export const VALUE_BYTES_MAX = 64 * 1024;
/**
 * What one node may write on all networks together, each row counted with what it costs to keep: about
 * 15,000 rows. A node of 1,000 containers on three networks each has 6,000, and some tombstones.
 */
export const OWNER_BYTES_MAX = 8 * 1024 * 1024;
export const ENTRY_COST_BYTES = 256;
/** Of one node: gossipsub follows no more topics of a peer. Its statement has 40 bytes for each. */
export const NETWORKS_MAX = 1_000;
export const ANNOUNCEMENT_BYTES_MAX = 64 * 1024;

/** Up to this many peers, all are neighbours. With more, a node picks some, and some on each network. */
export const FULL_MESH_MAX = 50;
export const NEIGHBOURS = 12;
export const NEIGHBOURS_PER_NETWORK = 6;

export const CLUSTER_TOPIC = 'cluster';
export const networkTopic = (networkId: string): string => `net/${networkId}`;
