/** Options shared by all gRPC channels and servers. */
export const GRPC_OPTIONS = {
  // `https_proxy` is for internet access; nodes connect to each other directly.
  'grpc.enable_http_proxy': 0,
  // Per-call statistics are not used.
  'grpc.enable_channelz': 0,
} as const;
