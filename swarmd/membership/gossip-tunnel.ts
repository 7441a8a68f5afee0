import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import type { ChannelCredentials } from '@grpc/grpc-js';
import { byteStream } from '../../common/grpc/byte-stream.ts';
import { GRPC_OPTIONS } from '../../common/grpc/options.ts';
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
