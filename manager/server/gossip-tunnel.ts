import type { Duplex } from 'node:stream';
import { Metadata } from '@grpc/grpc-js';
import { byteStream } from '../../common/system/grpc/byte-stream.ts';
import type { GossipTunnelServer } from '../../proto/gen/swarm/gossip.ts';
import { callerOf } from '../access/ca/index.ts';

/** Hands a tunnel from an authenticated node to the gossip of this manager's node. */
export type AcceptGossipTunnel = (nodeId: string, stream: Duplex) => void;

export function gossipTunnelService(accept: AcceptGossipTunnel | undefined): GossipTunnelServer {
  return {
    open(call) {
      const stream = byteStream(call, () => call.end());
      if (!accept) return void stream.destroy();
      call.sendMetadata(new Metadata());
      accept(callerOf(call).nodeId, stream);
    },
  };
}
