import type * as Api from '../../../../common/api/stacks/stack.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { compact } from '../../../../common/base/compact.ts';
import { HIDDEN } from '../../../../common/workloads/hidden-values.ts';
import { withResourceUnit } from '../../../../common/workloads/spec-diff.ts';
import type { ServicePlan } from '../../../../proto/gen/swarm/control.ts';
import type { StackChange } from '../../../../proto/gen/swarm/stacks.ts';
import { stackChangeToApi } from './stack-changes.ts';

/** What the route knows of the request, and the leader does not. */
interface RequestFacts {
  readonly warnings: readonly string[];
  readonly hasRegistryAuth: boolean;
}

export function servicePlanToApi(
  plan: ServicePlan,
  { warnings, hasRegistryAuth }: RequestFacts,
): Api.ServicePlan {
  const planned = plan.change as StackChange;
  const change = stackChangeToApi(planned);
  const Fields = [
    ...(change.Fields ?? []).map(withUnits),
    ...(hasRegistryAuth ? [{ Path: 'RegistryAuth', To: HIDDEN }] : []),
  ];
  return {
    Name: change.Name,
    Changes: Fields.length > 0 || change.Restarts ? [{ ...change, Fields }] : [],
    Warnings: [...(Fields.length > 0 ? stackWarnings(planned) : []), ...plan.warnings, ...warnings],
  };
}

/** A stack's plan keeps the bare numbers that earlier releases printed. */
function withUnits(field: Api.FieldChange): Api.FieldChange {
  const [From, To] = [field.From, field.To].map(
    (value) => value && withResourceUnit(field.Path, value),
  );
  return compact({ ...field, From, To });
}

function stackWarnings({ name, before, after }: StackChange): string[] {
  const stack = after?.annotations?.labels[STACK_LABEL];
  if (!stack) return [];
  return [
    before
      ? `${name} belongs to stack ${stack}: the next deploy overwrites this change, unless the Compose file has it too`
      : `${name} joins stack ${stack}: a deploy with --prune removes it, unless the Compose file has it too`,
  ];
}
