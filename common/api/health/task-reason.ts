/** `Status.Reason` of a task. A later release may add more. */
export type TaskReasonName =
  | 'no-node'
  | 'no-address'
  | 'awaiting-port'
  | 'awaiting-dependency'
  | 'finishing-requests'
  | 'awaiting-response'
  | 'awaiting-container'
  | 'restarting'
  | 'paused'
  | 'bad-responses'
  | 'exited'
  | 'stopped'
  | 'oom-killed'
  | 'unhealthy'
  | 'hook-failed'
  | 'listen-timeout'
  | 'seed-conflict'
  | 'bad-command'
  | 'mount-failed'
  | 'port-in-use'
  | 'image-unavailable'
  | 'canary-volume'
  | 'unsupported-platform'
  | 'host-rebooted'
  | 'runtime-failed'
  | 'disk-full'
  | 'registry-unreachable'
  | 'network-failed'
  | 'data-unavailable'
  | 'node-lost'
  | 'misplaced'
  | 'misplaced-platform'
  | 'health-unknown';

/** The texts of daemons before 0.4.0, for the reasons that the client acts on. */
const LEGACY: readonly (readonly [RegExp, TaskReasonName])[] = [
  [/^waiting for a listener on/, 'awaiting-port'],
  [/^not listening on/, 'listen-timeout'],
  [/^seed conflict/, 'seed-conflict'],
  [/^(volume|bind source) /, 'data-unavailable'],
];

interface WithStatus {
  readonly Status: {
    readonly Reason?: TaskReasonName;
    readonly Err?: string;
    readonly Message?: string;
  };
}

export function taskReasonOf({ Status }: WithStatus): TaskReasonName | undefined {
  const text = Status.Err || Status.Message || '';
  return Status.Reason ?? LEGACY.find(([pattern]) => pattern.test(text))?.[1];
}
