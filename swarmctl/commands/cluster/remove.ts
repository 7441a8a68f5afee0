import type { Command } from 'commander';
import { errorMessage } from '../../../common/base/errors.ts';
import { plural, truncatedList } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiClient } from '../../client/client.ts';
import { currentContext } from '../../cluster/provision/cluster-context.ts';
import { readCluster } from '../../cluster/provision/cluster-reader.ts';
import type { Facts } from '../../cluster/provision/facts/facts.ts';
import {
  addPlanFlags,
  addTimeoutFlag,
  NODE_HELP,
  type PlanFlags,
} from '../../cluster/provision/flags.ts';
import type { Report } from '../../cluster/provision/install.ts';
import { contextsOf, forgetNodes } from '../../cluster/provision/inventory.ts';
import { keptText, settleVolumes } from '../../cluster/provision/maintenance/contents.ts';
import { contextsAt, setContextHost } from '../../cluster/provision/maintenance/contexts.ts';
import { type Host, roleOf } from '../../cluster/provision/maintenance/hosts.ts';
import {
  ClusterOperator,
  DEFAULT_TIMEOUT_S,
} from '../../cluster/provision/maintenance/operator.ts';
import {
  copyImages,
  demote,
  evacuate,
  removeNode,
  surveyRemoval,
} from '../../cluster/provision/maintenance/remove.ts';
import {
  planRemoval,
  type RemovalOptions,
  type RemovalPlan,
  type RemovalStep,
  type RemovalSurvey,
} from '../../cluster/provision/maintenance/remove-plan.ts';
import { savedLogsPath, saveLogs } from '../../cluster/provision/maintenance/save-logs.ts';
import { faultWarnings } from '../../cluster/provision/maintenance/services.ts';
import {
  type ClusterSurvey,
  rememberHosts,
  surveyCluster,
} from '../../cluster/provision/maintenance/survey.ts';
import { Managers } from '../../cluster/provision/managers.ts';
import { leaveCluster, prepareContextHost } from '../../cluster/provision/node-steps.ts';
import {
  isMachineOf,
  isMember,
  nodeName,
  wasRemoved,
} from '../../cluster/provision/plan/membership.ts';
import { isManager } from '../../cluster/provision/plan/plan.ts';
import { Progress } from '../../cluster/provision/progress.ts';
import { machineName } from '../../cluster/provision/remote/machine.ts';
import { reportProblems } from '../../cluster/provision/report.ts';
import { Surveyor } from '../../cluster/provision/surveyor.ts';
import { drainTable } from '../../cluster/swarm/drain.ts';
import type { StoredContext } from '../../contexts/store.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { renderTable } from '../../output/table.ts';

interface Flags extends PlanFlags, RemovalOptions {}

const STEPS: Record<RemovalStep, string> = {
  drain: 'drain',
  'save-logs': 'save logs',
  'copy-images': 'copy images',
  demote: 'demote',
  leave: 'leave',
  'delete-volumes': 'delete volumes',
  remove: 'remove the node',
};

export function register(cluster: Command, context: Context): void {
  const command = cluster
    .command('remove')
    .alias('rm')
    .description("Move a machine's tasks and volumes away, and take it out of the cluster")
    .argument('<host>', NODE_HELP)
    .option('--delete-volumes', "delete the machine's volumes and standby copies afterwards")
    .option('--abandon-data', "go on although a service's data cannot move off the machine")
    .option('--no-save-logs', "do not download the logs of the machine's tasks, which it deletes")
    .option('--force', 'go on although tasks cannot move, services are unhealthy or SSH fails');
  addTimeoutFlag(command, 'the services to become healthy', DEFAULT_TIMEOUT_S);
  addPlanFlags(command).action((host: string, flags: Flags) =>
    Surveyor.use(context, async (surveyor) => {
      const survey = await surveyCluster(context, surveyor, [host]);
      const [target] = survey.named;
      if (!target) throw new CliError(`${host} has just been removed`);
      const run = { context, surveyor, survey, flags };
      return 'node' in target ? remove(run, target) : finishRemoval(run, target);
    }),
  );
}

interface Run {
  readonly context: Context;
  readonly surveyor: Surveyor;
  readonly survey: ClusterSurvey;
  readonly flags: Flags;
}

async function remove(run: Run, target: Host): Promise<void> {
  const { context, surveyor, survey, flags } = run;
  const { hosts } = survey;
  const { node, facts } = target;
  const operatorVia = (via: readonly Host[]) =>
    new ClusterOperator(Managers.among(via, surveyor.machineOf), flags.timeout);
  const machine = facts && surveyor.machineOf(facts.name);
  const responding = facts?.info ? machine : undefined;
  const removal = await surveyRemoval(operatorVia(hosts), { target, hosts }, responding);
  const plan = planRemoval(removal, flags);
  reportProblems(context, [...faultWarnings(await operatorVia(hosts).faults()), ...plan.problems]);
  printPlan(context, removal, plan);
  const logsPath = savedLogsPath(context, node);
  print(
    context,
    plan.steps.includes('save-logs')
      ? `The logs of its tasks leave the cluster with it, and are saved to ${logsPath}.`
      : 'The logs of its tasks leave the cluster with it.',
  );
  const { successor } = plan;
  for (const { Name } of successor ? await contextsOn(run, target) : [])
    print(context, `Context "${Name}" changes to ssh://${successor?.name}, for docker too.`);
  if (flags.dryRun) return print(context, 'Dry run: nothing was changed.');
  await confirm(context, flags);
  await rememberHosts(context, surveyor, survey);

  print(context, '');
  const name = nodeName(node);
  const progress = new Progress(context, [name]);
  const report: Report = (status, detail) => progress.set(name, status, detail);
  const operator = operatorVia(hosts.filter((host) => host !== target));
  const has = (step: RemovalStep) => plan.steps.includes(step);
  let kept = '';
  let hasLogs = false;
  try {
    if (has('drain')) await evacuate(operator, removal, { ...flags, report });
    // A node that returns meanwhile must get no task.
    else await operator.managers.updateNode(node.ID, { Availability: 'drain' });
    if (has('save-logs')) {
      report('saving logs');
      hasLogs = await saveLogs(context, node);
    }
    if (successor) await switchContexts(run, target, successor);
    if (has('copy-images') && machine && successor?.facts) {
      report('copying images');
      await prepareContextHost(surveyor.machineOf(successor.name), successor.facts);
      await copyImages(operator, machine, successor);
    }
    if (has('demote')) {
      report('demoting');
      await demote(operator, node);
    }
    if (machine) {
      report('leaving');
      await leaveCluster(machine);
      if (has('delete-volumes')) report('deleting volumes');
      kept = keptText(
        new Map([[machine.name, await settleVolumes(machine, has('delete-volumes'))]]),
      );
    }
    await removeNode(operator, node);
  } catch (failure) {
    report('failed');
    throw new CliError(
      `\nThe removal of ${name} stopped: ${errorMessage(failure)}\n\nTo continue, fix the cause and run this command again.\nTo keep the node, unless it has left: swarmctl node update --availability active --role ${node.Spec.Role} ${node.ID}`,
    );
  }
  // The entry identifies a machine that has yet to leave, should it come back.
  if (machine) await forgetNodes(context, survey.cluster.info.ID, [node.ID]);
  report('removed');
  if (kept) print(context, kept);
  if (hasLogs) print(context, `\nThe logs of its tasks are in ${logsPath}.`);
  const left = hosts.filter((host) => host !== target).map((host) => host.node);
  const managers = plural(left.filter(isManager).length, 'manager');
  print(context, `\nThe cluster has ${plural(left.length, 'node')}, ${managers}.`);
}

function printPlan(context: Context, removal: RemovalSurvey, plan: RemovalPlan): void {
  const { target, drain, routedHosts } = removal;
  const { node } = target;
  const steps = plan.steps.map((step) =>
    step === 'demote' && node.ManagerStatus?.Leader ? 'hand over leadership, demote' : STEPS[step],
  );
  const row = [nodeName(node), target.name, roleOf(node), node.Status.State, steps.join(', ')];
  print(context, `\n${renderTable(['NODE', 'MACHINE', 'ROLE', 'STATUS', 'STEPS'], [row])}\n`);
  if (drain.length > 0) print(context, `${drainTable(drain)}\n`);
  if (plan.leftovers.length > 0) {
    const rows = plan.leftovers.map((leftover) => [...leftover]);
    print(context, `${renderTable(['ON THE MACHINE', 'AFTERWARDS'], rows)}\n`);
  }
  if (drain.some(({ Action }) => Action === 'move-volume'))
    print(context, "A volume's tasks stop while its last changes are copied.");
  const names = routedHosts.length > 0 ? ` (${truncatedList(routedHosts, 5)})` : '';
  print(
    context,
    `First remove the DNS records${names} and load balancer targets that point at ${nodeName(node)}, and let their TTL pass.`,
  );
}

/** The contexts of the cluster whose host is the machine. */
async function contextsOn(
  { context, surveyor, survey }: Run,
  { node, state }: Host,
): Promise<StoredContext[]> {
  const destinations = survey.inspected
    .filter((facts) => isMachineOf(node, facts))
    .map(({ name }) => surveyor.machineOf(name).destination);
  const recorded = survey.inventory.get(node.ID);
  if (recorded && state !== 'replaced') destinations.push(recorded);
  const stored = await contextsOf(context, survey.cluster.info.ID);
  const current = currentContext(context);
  if (current && !stored.some(({ Name }) => Name === current.Name)) stored.push(current);
  return contextsAt(stored, destinations);
}

/** The new host must work as later commands use it, as the login user, before the old one goes. */
async function switchContexts(run: Run, target: Host, { name, facts }: Host): Promise<void> {
  const contexts = await contextsOn(run, target);
  if (contexts.length === 0 || !facts) return;
  await prepareContextHost(run.surveyor.machineOf(name), facts);
  await readCluster(new ApiClient(`ssh://${name}`));
  for (const stored of contexts) await setContextHost(run.context, stored, `ssh://${name}`);
}

/** For a machine whose node is gone: it was down during its removal, or the last step was interrupted. */
async function finishRemoval(
  { context, surveyor, survey, flags }: Run,
  facts: Facts,
): Promise<void> {
  const { cluster, inventory } = survey;
  const { name } = facts;
  const ids = [...inventory].filter(([, one]) => machineName(one) === name).map(([id]) => id);
  const isOurs = wasRemoved(facts, cluster) || ids.includes(facts.info?.Swarm.NodeID ?? '');
  const isUnidentified = isMember(facts) && !isOurs && !facts.info?.Swarm.NodeID;
  if (isUnidentified && !flags.force) {
    throw new CliError(
      `the daemon of ${name} is locked or stopped, so it cannot tell its cluster\nIf it is the machine of a node that you removed, add --force.`,
    );
  }
  const mustLeave = isOurs || isUnidentified;
  if (isMember(facts) && !mustLeave) {
    throw new CliError(
      `${name} is not a node of this cluster: see \`swarmctl node ls\`, and \`swarmctl info\` there`,
    );
  }
  if (!mustLeave && flags.deleteVolumes) {
    throw new CliError(
      `${name} is in no cluster, so its volumes may be anyone's\nTo delete one, run \`swarmctl volume rm NAME\` there.`,
    );
  }
  if (!mustLeave) {
    if (!flags.dryRun) await forgetNodes(context, cluster.info.ID, ids);
    return print(context, `${name} is in no cluster: nothing to do.`);
  }
  const fate = flags.deleteVolumes ? 'deletes' : 'keeps';
  print(
    context,
    `The node of ${name} was removed. This stops the tasks that it still runs, and ${fate} its volumes.`,
  );
  if (flags.dryRun) return print(context, 'Dry run: nothing was changed.');
  await confirm(context, flags);
  const machine = surveyor.machineOf(name);
  await leaveCluster(machine);
  const kept = keptText(
    new Map([[name, await settleVolumes(machine, Boolean(flags.deleteVolumes))]]),
  );
  await forgetNodes(context, cluster.info.ID, ids);
  print(context, `${kept && `${kept}\n\n`}${name} has left the cluster.`);
}
