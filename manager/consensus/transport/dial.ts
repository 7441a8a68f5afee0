import type { ChannelCredentials, ClientOptions } from '@grpc/grpc-js';
import { GRPC_OPTIONS } from '../../../common/system/grpc/options.ts';
import { RaftClient, RaftMembershipServiceClient } from '../../../proto/gen/swarm/raft.ts';

/** How to connect to a manager. */
export interface Dialing {
  readonly credentials: ChannelCredentials;
  /** Added to the options that all connections between managers share. */
  readonly options?: ClientOptions;
}

export interface Dialer {
  /**
   * Settings for a connection to the manager `nodeId`, which is empty if only the address is known.
   * Called for each connection, so that a renewed certificate takes effect.
   */
  dial(nodeId: string): Dialing;
}

/** A manager's node id and address. */
export interface ManagerAddress {
  readonly nodeId: string;
  readonly addr: string;
}

/**
 * gRPC options for connections between managers. Keepalive detects dead connections, but must
 * tolerate a CPU-starved manager, for which reconnecting costs more than answering. Each client has
 * its own connection, because one from gRPC's shared pool may be in backoff after another client's
 * failure.
 */
export const MANAGER_CONNECTION: ClientOptions = {
  ...GRPC_OPTIONS,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.keepalive_time_ms': 5_000,
  'grpc.keepalive_timeout_ms': 10_000,
  'grpc.keepalive_permit_without_calls': 1,
  'grpc.service_config_disable_resolution': 1,
  'grpc.max_receive_message_length': 8 * 1024 * 1024,
  'grpc-node.flow_control_window': 1024 * 1024,
};

export function raftClient(dialer: Dialer, { nodeId, addr }: ManagerAddress): RaftClient {
  const { credentials, options } = dialer.dial(nodeId);
  return new RaftClient(addr, credentials, { ...MANAGER_CONNECTION, ...options });
}

export function membershipClient(
  dialer: Dialer,
  { nodeId, addr }: ManagerAddress,
): RaftMembershipServiceClient {
  const { credentials, options } = dialer.dial(nodeId);
  return new RaftMembershipServiceClient(addr, credentials, { ...MANAGER_CONNECTION, ...options });
}
