import type {
  Remedy,
  RouteChange,
  ServiceRemedy,
  SpecRemedy,
  Values,
} from '../../../common/remedies/remedy.ts';
import type { Scalar } from '../../../common/remedies/settings.ts';
import type { Subject } from '../../../common/remedies/subject.ts';
import { subjectFrom } from '../../../common/remedies/subject.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { Route } from '../../../proto/gen/swarm/routes.ts';
import { nameOf, networksOf } from './specs.ts';

export interface Deployable extends Pick<Service, 'spec'> {
  readonly stackStamp?: Partial<Service['stackStamp']>;
}

/** A service as the object of a remedy. Only our own deploys stamp a stack's services. */
export function remedySubject({ spec, stackStamp }: Deployable, sidecar?: string): Subject {
  const subject = subjectFrom({
    name: nameOf(spec),
    labels: spec?.annotations?.labels ?? {},
    aliases: networksOf(spec).flatMap(({ aliases }) => aliases),
    isDocker: !stackStamp,
    literalLabels: stackStamp?.literalLabels?.ids,
  });
  return { ...subject, sidecar };
}

/** A deploy stamps a new service only after its plan and admission. */
export function asDeployed({ spec, stackStamp = {} }: Deployable): Deployable {
  return { spec, stackStamp };
}

export function operation(action: ServiceRemedy['action'], service: Deployable): Remedy {
  return { action, service: remedySubject(service) };
}

export function setTo(service: Deployable, values: Values): Remedy {
  return { action: 'set', service: remedySubject(service), values };
}

export function raise(service: Deployable, setting: Scalar, sidecar?: string): Remedy {
  return { action: 'raise', service: remedySubject(service, sidecar), setting };
}

export function change(service: Deployable, setting: Scalar): Remedy {
  return { action: 'change', service: remedySubject(service), setting };
}

export function changeRoutes(
  service: Deployable,
  routes: readonly Route[],
  to: RouteChange,
): Remedy {
  return { action: 'change-routes', service: remedySubject(service), routes, to };
}

/** Without `to`, the remedy removes the constraint. */
export function replaceConstraint(service: Deployable, from: string, to?: string): SpecRemedy {
  const constraints = service.spec?.task?.placement?.constraints ?? [];
  return {
    action: 'replace-constraint',
    service: remedySubject(service),
    constraints,
    from,
    ...(to && { to }),
  };
}
