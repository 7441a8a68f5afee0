// The health gate between the steps of a removal or a reboot.

import type { TaskObject } from '../../../../common/api/docker/objects.ts';
import type { ServiceOutcome } from '../../../../common/api/health/outcome.ts';
import { type Problem, warning } from '../plan/problem.ts';

/** Mildest first: some tasks do not answer, the service does not serve, it lacks tasks. */
const KINDS = ['tasks', 'serving', 'replicas'] as const;

export interface ServiceFault {
  readonly serviceId: string;
  readonly service: string;
  readonly kind: (typeof KINDS)[number];
  readonly text: string;
}

/** Jobs come and go, so the gate ignores them. */
export function serviceFaults(outcomes: readonly ServiceOutcome[]): ServiceFault[] {
  return outcomes
    .filter(({ isJob }) => !isJob)
    .flatMap((outcome): ServiceFault[] => {
      const { id: serviceId, name: service, state, reason, done, total, warnings } = outcome;
      const cause = outcome.cause?.summary ?? outcome.message;
      if (state === 'succeeded')
        return warnings.map(({ summary }) => ({
          serviceId,
          service,
          kind: 'tasks',
          text: summary,
        }));
      if (reason === 'not-serving')
        return [{ serviceId, service, kind: 'serving', text: cause ?? 'not serving' }];
      const text = `${done}/${total} tasks running${cause ? `: ${cause}` : ''}`;
      return [{ serviceId, service, kind: 'replicas', text }];
    });
}

/** The faults that a step is to blame for: those that are worse than what the service had before. */
export function newFaults(
  faults: readonly ServiceFault[],
  before: readonly ServiceFault[],
): ServiceFault[] {
  const isKnown = ({ serviceId, kind }: ServiceFault) =>
    before.some(
      (old) => old.serviceId === serviceId && KINDS.indexOf(old.kind) >= KINDS.indexOf(kind),
    );
  return faults.filter((fault) => !isKnown(fault));
}

/** The baseline of a resumed run: its predecessor may have caused any fault of the node's services. */
export function unrelatedFaults(
  faults: readonly ServiceFault[],
  taskHistory: readonly TaskObject[],
): ServiceFault[] {
  const related = new Set(taskHistory.map(({ ServiceID }) => ServiceID));
  return faults.filter(({ serviceId }) => !related.has(serviceId));
}

/** The gate does not wait for these, so the plan names them. */
export function faultWarnings(faults: readonly ServiceFault[]): Problem[] {
  return faults.map(({ service, text }) => warning('', `${service} is not healthy now: ${text}`));
}

/** The service of a slot, as drain steps and volume owners name it: `SERVICE.SLOT` or `SERVICE`. */
export function serviceOfSlot(slot: string): string {
  return slot.replace(/\.\d+$/, '');
}
