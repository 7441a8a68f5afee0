// The health gate between the steps of a removal or a reboot.
import type { ServiceObject, TaskObject } from '../../../../common/api/docker/objects.ts';
import {
  type Finding,
  type FindingKind,
  SERVING_FAULTS,
} from '../../../../common/api/health/findings.ts';
import { type Problem, warning } from '../plan/problem.ts';

const UNREADY: readonly FindingKind[] = [...SERVING_FAULTS, 'awaiting-port', 'task-state-unknown'];
/** These are about a release that no longer runs. */
const PAST: readonly FindingKind[] = ['canary-failed', 'update-rolled-back'];

export interface ServiceFault {
  readonly serviceId: string;
  readonly service: string;
  readonly kind: FindingKind | 'replicas';
  readonly text: string;
}

/** Missing replicas, and tasks that do not serve. `services` have their `ServiceStatus`. */
export function serviceFaults(
  services: readonly ServiceObject[],
  findings: readonly Finding[],
): ServiceFault[] {
  return services
    .filter(
      ({ JobStatus, Spec: { Mode } }) => !(JobStatus || Mode?.ReplicatedJob || Mode?.GlobalJob),
    )
    .flatMap(({ ID: serviceId, Spec: { Name: service }, ServiceStatus }) => {
      const own = findings.filter(({ object }) => object.id === serviceId);
      const faults = own
        .filter(({ kind, serving }) => UNREADY.includes(kind) || serving === false)
        .map(({ kind, summary }): ServiceFault => ({ serviceId, service, kind, text: summary }));
      const { RunningTasks: running = 0, DesiredTasks: desired = 0 } = ServiceStatus ?? {};
      if (running >= desired) return faults;
      const cause = own.find(({ kind }) => !PAST.includes(kind));
      const text = `${running}/${desired} tasks running${cause ? `: ${cause.summary}` : ''}`;
      // A failing service's findings change with each restart, so its replicas stand for them.
      return [{ serviceId, service, kind: 'replicas' as const, text }];
    });
}

/** The faults that a step is to blame for. A service that lacked replicas before may have any. */
export function newFaults(
  faults: readonly ServiceFault[],
  before: readonly ServiceFault[],
): ServiceFault[] {
  const isKnown = ({ serviceId, kind }: ServiceFault) =>
    before.some((old) => old.serviceId === serviceId && [kind, 'replicas'].includes(old.kind));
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
