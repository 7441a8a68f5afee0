import type { Culprit, FindingKind, Severity } from '../../../../common/api/health/findings.ts';
import type { Advice } from '../../../../common/api/health/remedies.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';

/** What is wrong with one slot. Slots with the same kind, severity and text share a finding. */
export interface SlotProblem extends Advice {
  readonly kind: FindingKind;
  readonly severity: Severity;
  readonly task: Task;
  /** Milliseconds since the epoch. */
  readonly since: number;
  /** Follows the names of the tasks, so it must suit one and several. */
  readonly text: string;
  readonly details: readonly string[];
  /** The slot keeps failing and restarting, whatever the cause that `kind` names. */
  readonly isCrashLoop?: boolean;
  /** By default that of `kind`. */
  readonly culprit?: Culprit;
  /** The key of the slot, if that has no answering task. */
  readonly downSlot?: string;
}
