import { forbidden, type SwarmError } from '../base/errors.ts';

/** The error that managers return to a removed node. Nodes of all releases match its text. */
export function removedFromSwarm(nodeId: string): SwarmError {
  const message = `Permission denied: node ${nodeId} was removed from swarm`;
  return forbidden(message);
}

/** Whether `message`, received over gRPC, is the one from `removedFromSwarm`. */
export function isRemovedFromSwarm(message: string): boolean {
  return /^Permission denied: node \S+ was removed from swarm$/.test(message);
}
