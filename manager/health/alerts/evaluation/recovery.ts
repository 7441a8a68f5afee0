// An alert ends on recovery, and not when a retry or a reconnection hides its condition.

import type { AlertKind } from '../../../../common/api/health/alerts.ts';
import { Stack_State as StackState } from '../../../../proto/gen/swarm/stacks.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { isWithdrawnStep } from '../../../admission/stack/pre-start.ts';
import { isUpdatePaused, isUpdating } from '../../../model/releases/facts.ts';
import { certificateStatus } from '../../../model/routes/certificates/status.ts';
import { hasOutdatedRun, jobOutcome } from '../../../model/services/jobs.ts';
import type { Context } from '../../findings/context.ts';
import { nextStartFinding } from '../../findings/data/idle-data.ts';
import { updateFinding } from '../../findings/services/update-findings.ts';

/** Whether the alert of the object `id` goes on, although its condition is gone. */
export function awaitsRecovery(context: Context, kind: AlertKind, id: string): boolean {
  const { tx, now } = context;
  const service = tx.get('service', id);
  switch (kind) {
    case 'node-down': {
      const node = tx.get('node', id);
      return node !== undefined && node.status?.state !== NodeState.READY;
    }
    case 'deploy-failed': {
      const stack = tx.get('stack', id);
      if (!stack) return false;
      const { state, failures } = stack;
      const isRetrying = state === StackState.DEPLOYING || state === StackState.ROLLING_BACK;
      return isRetrying || (state === StackState.ROLLED_BACK && failures.length > 0);
    }
    case 'update-failed':
      if (!service || service.stopped || !updateFinding(context, service)) return false;
      return isUpdating(service) || isUpdatePaused(service);
    case 'job-failed':
      if (!service || service.stopped || service.cronStatus) return false;
      return (
        jobOutcome(tx, service).state !== 'succeeded' &&
        !hasOutdatedRun(tx, service) &&
        !isWithdrawnStep(tx, service)
      );
    case 'data-unavailable':
      return !!service && nextStartFinding(context, service)?.kind === 'volume-unavailable';
    case 'certificate-failed': {
      const { TLS, State } = certificateStatus(tx, id, new Date(now)) ?? {};
      return TLS === 'acme' && (State !== 'valid' || !!tx.get('certificate', id)?.failure);
    }
    default:
      return false;
  }
}
