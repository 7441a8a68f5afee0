import { Trigger } from '../../../common/async/trigger.ts';
import type { SwarmError } from '../../../common/base/errors.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';

/** One registration of a node: what has changed for it since it was last told. */
export class Session {
  readonly nodeId: string;
  readonly id: string;
  readonly contentChanged = new Trigger();
  readonly assignmentsChanged = new Trigger();
  readonly assignmentsSent = new Trigger();
  /** Tasks of the node that changed since the assignments were last computed. */
  readonly dirtyTasks = new Set<string>();
  /** Tasks of the node whose order to stop waits for the entry nodes. */
  readonly heldTasks = new Set<string>();
  /** As `dirtyTasks`, for its volume records with a desired stamp. */
  readonly dirtyClaims = new Set<string>();
  /** During a full report: the recorded volumes that no page has listed yet. */
  unlistedVolumes: Set<string> | undefined;
  /** When each condition of its heartbeats was last stored, on the monotonic clock. */
  readonly writtenAt = new Map<string, number>();
  /** Its registration or last heartbeat, on the monotonic clock. */
  heardAt = 0;
  heartbeats = 0;
  /** Other addresses that tried to register as this node, with `heartbeats` at their first attempt. */
  readonly claims = new Map<string, number>();
  readonly #end = new AbortController();
  #assignments: AbortController | undefined;

  constructor(nodeId: string, id: string) {
    this.nodeId = nodeId;
    this.id = id;
  }

  /** Aborted with the reason once the session is over. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** A session has one stream of assignments: a new one ends the one before. */
  openAssignments(): AbortSignal {
    this.#assignments?.abort(new Error('the node opened a new assignments stream'));
    this.#assignments = new AbortController();
    this.dirtyTasks.clear();
    this.heldTasks.clear();
    this.dirtyClaims.clear();
    return AbortSignal.any([this.#end.signal, this.#assignments.signal]);
  }

  noteTask(taskId: string): void {
    if (!this.#assignments) return;
    this.dirtyTasks.add(taskId);
    this.assignmentsChanged.fire();
  }

  reviewHeldTasks(): void {
    for (const taskId of this.heldTasks) this.noteTask(taskId);
    this.heldTasks.clear();
  }

  noteClaim({ id, desiredStamp }: VolumeClaim): void {
    if (!this.#assignments || !desiredStamp) return;
    this.dirtyClaims.add(id);
    this.assignmentsChanged.fire();
  }

  end(reason: SwarmError): void {
    this.#end.abort(reason);
  }
}
