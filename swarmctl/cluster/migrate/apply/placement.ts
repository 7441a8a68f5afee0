// Asks the target's scheduler whether the services would get nodes, while the source still serves.

import type { StackDeployRequest, StackPlan } from '../../../../common/api/stacks/stack.ts';
import { CliError } from '../../../base/cli-error.ts';
import { postDeploy } from '../../../stack/deploy/post-deploy.ts';
import type { Plan } from '../plan/plan.ts';
import type { ServicePlan } from '../plan/services.ts';
import type { Session } from '../session.ts';
import { say } from '../session.ts';

/** A dry run of the deploy. `nodes` have the labels that are not set yet. Throws if a service fits no node. */
export async function rehearseDeploy(
  session: Session,
  stack: string,
  request: StackDeployRequest,
  services: readonly ServicePlan[],
  nodes: Plan['nodes'] = [],
): Promise<StackPlan> {
  const names = request.Spec.Services.map(({ Spec }) => Spec.Name);
  const placed = services.filter(
    ({ workload, homes }) => homes.length > 0 && names.includes(workload.name),
  );
  const Schedule = {
    Homes: Object.fromEntries(placed.map(({ workload, homes }) => [workload.name, homes])),
    NodeLabels: Object.fromEntries(nodes.map(({ node, labels }) => [node.ID, labels])),
  };
  const plan = await postDeploy(session.context.api, stack, { ...request, DryRun: true, Schedule });
  if (!plan.Unschedulable && nodes.length > 0)
    say(
      session,
      'WARNING: managers before 0.5.0 cannot tell beforehand whether the services fit the nodes',
    );
  const causes = (plan.Unschedulable ?? []).map(
    ({ Service, Reason }) => `${Service} would not start here: ${Reason}`,
  );
  if (causes.length > 0)
    throw new CliError(
      `${causes.join('; ')}. Add a node that fits, send its data to one with --node OLD=NEW, or change the service`,
    );
  return plan;
}
