/** What every gRPC channel and server of ours has. */
export const GRPC_OPTIONS = {
  // `https_proxy` is a machine's way to the internet. Nodes reach each other without it.
  'grpc.enable_http_proxy': 0,
  // Statistics of each call, which nobody reads.
  'grpc.enable_channelz': 0,
} as const;
