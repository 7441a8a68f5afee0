import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { includesUnready } from '../../../common/workloads/labels/unready-tasks.ts';
import { optionValues } from '../../../common/workloads/options/labels.ts';
import { containersIn, sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import { sidecarText } from '../../../common/workloads/tasks/errors.ts';
import type { ServiceSpec, Sidecar } from '../../../proto/gen/swarm/specs.ts';
import { qualifiedName, qualifiedNames, sidecarSpec } from '../../model/specs/sidecars.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { policyLabelViolations } from '../protection/service.ts';
import { amountOver, type Violations, violation } from '../violations.ts';
import { taskViolations, templateViolations } from './task.ts';

const NAME = /^[\w-]+$/;

export function* sidecarViolations(spec: ServiceSpec): Violations {
  const sidecars = sidecarsIn(spec.task);
  if (sidecars.length === 0) return;
  yield* amountOver(CLUSTER_LIMITS.sidecars, 'TaskTemplate.Sidecars', sidecars.length);
  const earlier: string[] = [];
  for (const sidecar of sidecars) {
    const { name } = sidecar;
    yield* amountOver(CLUSTER_LIMITS.dnsName, 'TaskTemplate.Sidecars.Name', name.length);
    if (!NAME.test(name))
      yield violation(
        invalid(`invalid sidecar name ${JSON.stringify(name)}: use letters, digits, "-" and "_"`),
      );
    for (const { key, error, ...rest } of violationsOf(spec, sidecar, earlier)) {
      const named = new SwarmError(error.code, sidecarText(name, error.message), {
        hint: error.hint,
      });
      yield { ...rest, key: sidecarText(name, key), error: named };
    }
    earlier.push(name);
  }
  const roles = containersIn(spec.task).flatMap(({ labels }) => optionValues(labels, 'api-socket'));
  if (new Set(roles).size > 1)
    yield violation(
      invalid('a task has one API role: give its containers the same api-socket option'),
    );
}

/** Two containers of one name in a stack would write to the same slot volumes. */
export function* sidecarNameConflicts(tx: ReadTx, spec: ServiceSpec): Violations {
  const stack = spec.annotations?.labels[STACK_LABEL];
  const names = qualifiedNames(spec);
  for (const other of stack ? tx.find('service', { stack }) : []) {
    const holder = nameOf(other.spec);
    const taken = qualifiedNames(other.spec).find((name) => names.includes(name));
    if (!taken || holder === nameOf(spec)) continue;
    const message = `${taken} already runs as ${taken === holder ? 'a service' : `a sidecar of ${holder}`}`;
    yield violation(
      invalid(message, 'Deploy or roll back the whole stack, which stops that one first.'),
    );
  }
}

function* violationsOf(
  spec: ServiceSpec,
  sidecar: Sidecar,
  earlier: readonly string[],
): Violations {
  const { name, container, resources, awaits } = sidecar;
  const refuse = (message: string) => violation(invalid(message));
  if (!container) return yield refuse('it has no ContainerSpec');
  if (earlier.includes(name) || qualifiedName(spec, name) === nameOf(spec))
    yield refuse('another container of the service has that name');
  if (!awaits.every((other) => earlier.includes(other)))
    yield refuse('Awaits can name only the sidecars before it');
  const ofMain = {
    Hostname: container.hostname,
    Hosts: container.hosts.length,
    DNSConfig: Object.values(container.dnsConfig ?? {}).flat().length,
    'the option domainname': container.enabledOptions.includes('domainname'),
    'the option network-mode': container.enabledOptions.includes('network-mode'),
    'the label for unready tasks': includesUnready(container.labels),
    GenericResources: resources?.reservations?.generic.length,
  };
  for (const [field, isSet] of Object.entries(ofMain))
    if (isSet) yield refuse(`${field} can be set only on the main container`);
  const alone = sidecarSpec(spec, sidecar);
  yield* taskViolations(alone.task);
  yield* templateViolations(container, spec.annotations);
  yield* policyLabelViolations(alone);
}
