import type { Duplex } from 'node:stream';
import { Metadata } from '@grpc/grpc-js';
import { SwarmError } from '../../common/base/errors.ts';
import { halfOpenStream } from '../../common/system/grpc/byte-stream.ts';
import { toServiceError } from '../../common/system/grpc/errors.ts';
import type { ApiTunnelServer } from '../../proto/gen/swarm/api_tunnel.ts';
import { callerOf } from '../access/ca/index.ts';

export const TASK_ID_HEADER = 'swarm-task-id';

export interface ApiTunnel {
  /** Authenticated by its certificate. */
  readonly nodeId: string;
  /** As the node claims it. */
  readonly taskId: string;
  readonly stream: Duplex;
}

/** Serves the Engine API on the tunnel, or rejects with the reason. */
export type AcceptApiTunnel = (tunnel: ApiTunnel) => Promise<void>;

export function apiTunnelService(accept: AcceptApiTunnel = refuse): ApiTunnelServer {
  return {
    open(call) {
      const stream = halfOpenStream(call, () => call.end());
      const taskId = `${call.metadata.get(TASK_ID_HEADER)[0] ?? ''}`;
      accept({ nodeId: callerOf(call).nodeId, taskId, stream }).then(
        () => stream.destroyed || call.sendMetadata(new Metadata()),
        (error: unknown) => call.emit('error', toServiceError(error)),
      );
    },
  };
}

async function refuse(): Promise<never> {
  throw new SwarmError('SWM_NOT_IMPLEMENTED', 'this manager does not serve API sockets');
}
