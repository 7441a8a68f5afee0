/** The HTTP trailer in which the daemon says why it ended a stream early. */
export const STREAM_ERROR_TRAILER = 'swarm-stream-error';
