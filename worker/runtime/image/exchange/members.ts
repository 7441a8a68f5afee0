import type { Socket } from 'node:net';

/** The other nodes of the swarm that this one is in, as the exchange of images needs them. */
export interface Members {
  /** Undefined while this node is in no swarm. */
  readonly nodeId: string | undefined;
  /** Node ids of those that are alive, without this one. */
  others(): readonly string[];
  /** Who is at the other end is proven. Rejects when the node is not reached. */
  dial(nodeId: string, signal: AbortSignal): Promise<Socket>;
  /** Takes the connections that others dial. */
  serve(accept: (nodeId: string, connection: Socket) => void): void;
}
