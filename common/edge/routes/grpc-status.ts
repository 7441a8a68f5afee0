/** The gRPC codes that blame the server: UNKNOWN, DEADLINE_EXCEEDED, INTERNAL, UNAVAILABLE and DATA_LOSS. */
export const GRPC_SERVER_ERRORS: readonly number[] = [2, 4, 13, 14, 15];

/** The counterpart of 404. */
export const GRPC_UNIMPLEMENTED = 12;
