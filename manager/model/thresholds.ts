// The times and counts behind every verdict. docs/reference/findings.md states them.

/** A task that runs this long has proven itself. */
export const STABLE_MS = 5_000;
/** Likewise, once it listens. A busy node takes over a second to report an exit. */
export const STABLE_WHEN_READY_MS = 2_000;

/** A one-shot task is awaited for twice its predecessor's lifetime, of which this much counts. */
export const SHORT_RUN_MS = 60_000;
/** Failures in a row that end a deploy. Fewer may be a client that started before its database. */
export const CRASH_LOOP_FAILURES = 3;
/** Two shorter runs in a row are a crash loop, and during a longer one it is no outage. */
export const RECOVERING_MS = 30_000;
/** Once a task has run this long, the failures before it are forgotten. */
export const FAILURES_SHOWN_MS = 10 * 60_000;

/** A task that has failed this recently makes a route that awaits its successor failing, not pending. */
export const RECENT_EXIT_MS = 60_000;

export const SLOW_START_MS = 30_000;
export const SLOW_LISTEN_MS = 10_000;
/** How long a server may take to open its port. */
export const NOT_LISTENING_MS = 3 * 60_000;

/** How long a replacement task waits for a dependency that is starting. */
export const DEPENDENCY_WAIT_MS = 5 * 60_000;
/** Likewise for one that has no node, which may be booting too. */
export const UNPLACED_DEPENDENCY_WAIT_MS = 60_000;
/** A node that has registered reports within this time which of its tasks it has lost. */
export const NODE_REPORT_MS = 5_000;
/** How long the requests that a stop has cut are a warning. */
export const REQUESTS_CUT_SHOWN_MS = 10 * 60_000;

/** Covers an image pull, a health check's start period or a predecessor's grace period. */
export const STARTING_GRACE_MS = 10 * 60_000;

/** The delays of the alerts about slots. Those of other conditions are in kinds.ts. */
export const CRASH_LOOP_ALERT_MS = 60_000;
export const SLOT_FAILED_ALERT_MS = 2 * 60_000;
/** A rollback can complete between two evaluations, so its failed update alerts for this long. */
export const ROLLED_BACK_ALERT_MS = 60_000;

/** Outlasts a reboot. No remedy that gives up a node or its data is offered earlier. */
export const NODE_LOST_MS = 5 * 60_000;

/** Above the default threshold of image garbage collection, which may free the space first. */
export const DISK_FULL_PERCENT = 90;
export const DISK_RECOVERED_PERCENT = 85;

/** How long a new task may answer its routes worse than the old version, unless its service says otherwise. */
export const RESPONSE_TIMEOUT_MS = 30_000;
/** A task gets so many times as long if it may be starting, unless its listen timeout is longer. */
export const UNAVAILABLE_FACTOR = 4;
/** Clients' requests pass a release after this time, or after twice as long if they are few. They fail none before that. */
export const TRIAL_MS = 5_000;
/** So many new tasks of one slot that the platform ends or rejects halt an update. */
export const PLATFORM_FAILURES = 3;
