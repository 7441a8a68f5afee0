/**
 * `automatic` keeps the access rules, and all options of a route but its target. `manual` undoes what was last
 * changed, except that it admits no more clients and no replaced secret. `whole` restores everything.
 */
export type RollbackKind = 'automatic' | 'manual' | 'whole';
