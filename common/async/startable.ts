/**
 * A component with a lifecycle: `start` once, then `stop` once. `stop` waits for all its work to
 * end.
 */
export interface Startable {
  start(): Promise<void>;
  stop(): Promise<void>;
}
