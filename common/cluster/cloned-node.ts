import { forbidden, type SwarmError } from '../base/errors.ts';

/** What to do on a clone. */
export const CLONE_REMEDY =
  'run "swarmctl leave --force", then the command that "swarmctl join-token worker" prints';

/** The refusal of a machine that has a copy of a running node's state. Agents match its text. */
export function clonedNode(nodeId: string, clone: string, original: string): SwarmError {
  const message = `this machine (${clone}) is a clone of node ${nodeId} at ${original}`;
  return forbidden(message);
}

/** The original's IP address, if `message` is that of `clonedNode`. */
export function originalIn(message: string): string | undefined {
  return /^this machine \(\S+\) is a clone of node \S+ at (\S+)$/.exec(message)?.[1];
}
