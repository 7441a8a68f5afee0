/** The HTTP trailer in which the daemon reports why it ended a stream early. */
export const STREAM_ERROR_TRAILER = 'swarm-stream-error';
