/**
 * A request with a cluster's ID in this header runs only on a manager of that cluster that has a leader.
 * Releases before 0.4.0 ignore it.
 */
export const MANAGER_OF_HEADER = 'x-swarm-manager-of';

/** Misdirected Request: the precondition failed and nothing ran, so even a write may go elsewhere. */
export const MISDIRECTED = 421;
