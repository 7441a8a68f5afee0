import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { type ChannelCredentials, Metadata } from '@grpc/grpc-js';
import { byteStream, halfOpenStream } from '../../common/system/grpc/byte-stream.ts';
import { fromServiceError } from '../../common/system/grpc/errors.ts';
import { GRPC_OPTIONS } from '../../common/system/grpc/options.ts';
import { TASK_ID_HEADER } from '../../manager/index.ts';
import { ApiTunnelClient } from '../../proto/gen/swarm/api_tunnel.ts';
import { GossipTunnelClient } from '../../proto/gen/swarm/gossip.ts';

const CHANNEL_OPTIONS = {
  ...GRPC_OPTIONS,
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  // A shared subchannel may be in its reconnect backoff.
  'grpc.use_local_subchannel_pool': 1,
};

/** Opens a gossip tunnel to the manager at `addr`. Rejects if its release has none. */
export async function dialGossipTunnel(
  addr: string,
  credentials: ChannelCredentials,
  signal: AbortSignal,
): Promise<Duplex> {
  const client = new GossipTunnelClient(addr, credentials, CHANNEL_OPTIONS);
  const call = client.open();
  const stream = byteStream(call, () => {
    call.cancel();
    client.close();
  });
  try {
    await once(call, 'metadata', { signal });
    return stream;
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

/** Opens a tunnel for one connection to a task's API socket. Rejects with the manager's refusal. */
export async function dialApiTunnel(
  { addr, taskId }: { readonly addr: string; readonly taskId: string },
  credentials: ChannelCredentials,
  signal: AbortSignal,
): Promise<Duplex> {
  const client = new ApiTunnelClient(addr, credentials, CHANNEL_OPTIONS);
  const headers = new Metadata();
  headers.set(TASK_ID_HEADER, taskId);
  const call = client.open(headers);
  const stream = halfOpenStream(call, () => {
    call.cancel();
    client.close();
  });
  try {
    await once(call, 'metadata', { signal });
    return stream;
  } catch (error) {
    stream.destroy();
    throw fromServiceError(error);
  }
}
