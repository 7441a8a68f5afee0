/** Options shared by all gRPC channels and servers. */
export const GRPC_OPTIONS = {
  // `https_proxy` is for internet access; nodes connect to each other directly.
  'grpc.enable_http_proxy': 0,
  // Per-call statistics are not used.
  'grpc.enable_channelz': 0,
} as const;

/** The longest delay between an agent's attempts to register. The dispatcher's grace period allows for it. */
export const REGISTRATION_BACKOFF_MAX_MS = 3_000;
