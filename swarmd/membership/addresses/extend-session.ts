import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import type { SecurityConfig } from '../../../manager/index.ts';
import { HeartbeatRequest } from '../../../proto/gen/swarm/dispatcher.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import { grpcDial } from '../../../worker/index.ts';
import type { NodeRecord } from '../node-files.ts';

const TIMEOUT_MS = 3_000;

/** Sends a heartbeat over new connections, so that a node is not marked down while it changes its address. */
export function extendSession(
  clock: Clock,
  node: { readonly securityConfig: SecurityConfig; readonly record: NodeRecord },
  sessionId: string,
): void {
  const dial = grpcDial(() => node.securityConfig.clientCredentials(NodeRole.MANAGER));
  const request = HeartbeatRequest.fromPartial({ sessionId });
  const limit = { ms: TIMEOUT_MS, late: () => new Error('no response') };
  for (const connection of node.record.managers.map((addr) => dial(addr))) {
    const close = (): void => connection.close();
    within(clock, limit, (signal) => connection.heartbeat(request, signal)).then(close, close);
  }
}
