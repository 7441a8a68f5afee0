import type { Command } from 'commander';
import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { plural, truncatedList } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import { isActiveManager, sshMachine } from '../../cluster/provision/find-manager.ts';
import { addPlanFlags, addTimeoutFlag, type PlanFlags } from '../../cluster/provision/flags.ts';
import {
  contextsOf,
  forgetNodes,
  readInventory,
  rememberNodes,
} from '../../cluster/provision/inventory.ts';
import {
  type Contents,
  containerUsing,
  copyRole,
  keptText,
  readContents,
  settleVolumes,
} from '../../cluster/provision/maintenance/contents.ts';
import { type DestroyPlan, planDestroy } from '../../cluster/provision/maintenance/destroy-plan.ts';
import { isUp, roleOf } from '../../cluster/provision/maintenance/hosts.ts';
import {
  ClusterOperator,
  DEFAULT_TIMEOUT_S,
} from '../../cluster/provision/maintenance/operator.ts';
import { Managers } from '../../cluster/provision/managers.ts';
import { leaveCluster } from '../../cluster/provision/node-steps.ts';
import { error } from '../../cluster/provision/plan/problem.ts';
import { Progress } from '../../cluster/provision/progress.ts';
import { reportProblems } from '../../cluster/provision/report.ts';
import { Surveyor } from '../../cluster/provision/surveyor.ts';
import { configuredContext, DEFAULT_CONTEXT } from '../../contexts/selection.ts';
import {
  contextHost,
  removeContext,
  requireContext,
  type StoredContext,
  useContext,
} from '../../contexts/store.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { renderTable } from '../../output/table.ts';

interface Flags extends PlanFlags {
  readonly deleteVolumes?: boolean;
}

export function register(cluster: Command, context: Context): void {
  const command = cluster
    .command('destroy')
    .description('Stop all services, take every machine out of a cluster, and remove its context')
    .argument('<name>', "the cluster's context, as `swarmctl context ls` lists it")
    .option('--delete-volumes', "also delete the machines' volumes and standby copies");
  addTimeoutFlag(command, "each node's tasks to stop", DEFAULT_TIMEOUT_S);
  addPlanFlags(command).action((name: string, flags: Flags) =>
    Surveyor.use(context, (surveyor) => destroy(context, surveyor, name, flags)),
  );
}

async function destroy(
  context: Context,
  surveyor: Surveyor,
  name: string,
  flags: Flags,
): Promise<void> {
  const { host, context: selected = name } = context.targetFlags ?? {};
  if (host?.length || selected !== name) {
    throw new CliError(`the name ${name} selects the cluster: omit --context and --host`);
  }
  const stored = requireContext(context.env, name);
  const { clusterId, operator, plan } = await survey(context, surveyor, stored, flags);
  reportProblems(context, plan.problems);
  const contents = new Map<string, Contents>();
  for (const machine of plan.machines.filter(({ facts }) => facts?.info))
    contents.set(machine.name, await readContents(surveyor.machineOf(machine.name)));
  const services = await operator?.get<ServiceObject[]>('/services');
  const contexts = [
    ...new Set([name, ...(await contextsOf(context, clusterId)).map((c) => c.Name)]),
  ];
  printPlan(context, { plan, contents, services, contexts }, flags);
  if (flags.dryRun) return print(context, 'Dry run: nothing was changed.');
  await confirm(context, flags, `Destroy cluster ${name}?`);

  // From here on, the inventory is the list of the machines that are left.
  const own = plan.machines.map(
    (one) => [one.id, surveyor.machineOf(one.name).destination] as const,
  );
  await rememberNodes(context, clusterId, new Map(own), stored);
  await forgetNodes(context, clusterId, plan.obsoleteIds);
  print(context, '');
  const progress = new Progress(
    context,
    plan.machines.map((one) => one.name),
  );
  if (operator) await stopTasks(operator, plan, progress);
  const failures = plan.unreachable.map((one) => `${one.name}: ${one.failure?.text}`);
  const kept = new Map<string, Contents>();
  for (const { id, name: machineName } of plan.machines) {
    const machine = surveyor.machineOf(machineName);
    try {
      progress.set(machineName, 'leaving');
      await leaveCluster(machine);
      if (flags.deleteVolumes) progress.set(machineName, 'deleting volumes');
      kept.set(machineName, await settleVolumes(machine, Boolean(flags.deleteVolumes)));
      await forgetNodes(context, clusterId, [id]);
      progress.set(machineName, 'left');
    } catch (failure) {
      progress.set(machineName, 'failed');
      failures.push(`${machineName}: ${errorMessage(failure).replace(`${machineName}: `, '')}`);
    }
  }
  if (keptText(kept)) print(context, keptText(kept));
  if (failures.length > 0) throw incomplete(name, failures);
  if (contexts.includes(configuredContext(context))) await useContext(context, DEFAULT_CONTEXT);
  // The named one goes last, so that an interrupted run can be repeated.
  for (const each of contexts.toReversed()) await removeContext(context.env, each);
  print(context, `\nCluster ${name} is destroyed, and its context is removed.`);
  print(context, 'swarm-ts stays installed, for `swarmctl cluster create` or `add`.');
}

/** `operator` is undefined without a quorum. */
async function survey(context: Context, surveyor: Surveyor, stored: StoredContext, flags: Flags) {
  print(context, 'Checking the cluster...');
  let clusterId = String(stored.Metadata?.['SwarmClusterID'] ?? '');
  if (!clusterId) {
    const [own] = await surveyor.inspectQuietly(sshMachine(contextHost(stored)), error);
    reportProblems(context, surveyor.problems);
    clusterId = own?.info?.Swarm.Cluster?.ID ?? '';
  }
  if (!clusterId) {
    throw new CliError(
      `context "${stored.Name}" does not lead to a manager over SSH\nTo remove only the context, run \`swarmctl context rm ${stored.Name}\`.`,
    );
  }
  const inventory = await readInventory(context, clusterId);
  await surveyor.inspectQuietly([...inventory.values(), ...sshMachine(contextHost(stored))], error);
  const { inspected, problems: failures, machineOf } = surveyor;
  const machines = inspected
    .filter((facts) => isActiveManager(facts) && facts.info?.Swarm.Cluster?.ID === clusterId)
    .map(({ name }) => machineOf(name));
  const managers = new Managers(machines);
  const cluster = await managers.cluster().catch(() => undefined);
  const plan = planDestroy(cluster?.nodes, { inventory, inspected, failures });
  if (plan.machines.length === 0 && plan.unreachable.length > 0) {
    throw incomplete(
      stored.Name,
      plan.unreachable.map((one) => `${one.name}: ${one.failure?.text}`),
    );
  }
  return { clusterId, plan, operator: cluster && new ClusterOperator(managers, flags.timeout) };
}

/** All nodes are paused first: a replacement on another node would start with an empty volume. */
async function stopTasks(
  operator: ClusterOperator,
  { machines, unreachable }: DestroyPlan,
  progress: Progress,
): Promise<void> {
  const nodes = [...machines, ...unreachable].flatMap(({ node }) => node ?? []);
  for (const { ID } of nodes.filter(({ Spec }) => Spec.Availability === 'active'))
    await operator.managers.updateNode(ID, { Availability: 'pause' });
  for (const { ID } of await operator.get<ServiceObject[]>('/services')) {
    // The drain stops the tasks of a service that refuses, such as a job.
    await operator.post(`/services/${ID}/stop`).catch((failure: unknown) => {
      if (!(failure instanceof ApiError) || failure.status >= 500) throw failure;
    });
  }
  for (const { ID } of nodes) await operator.managers.updateNode(ID, { Availability: 'drain' });
  for (const { node, name, state } of machines) {
    if (!node || !isUp(node) || state !== 'member') continue;
    progress.set(name, 'stopping tasks');
    await operator.awaitStopped(node).catch((failure: unknown) => {
      throw new CliError(
        `\n${name}: ${errorMessage(failure)}\nRun this command again to continue.`,
      );
    });
  }
}

interface Overview {
  readonly plan: DestroyPlan;
  readonly contents: ReadonlyMap<string, Contents>;
  readonly services: readonly ServiceObject[] | undefined;
  readonly contexts: readonly string[];
}

function printPlan(context: Context, overview: Overview, { deleteVolumes }: Flags): void {
  const { plan, contents, services, contexts } = overview;
  const rows = plan.machines.map(({ name, node, state }) => {
    const steps = [state === 'member' && 'stop tasks, leave', deleteVolumes && 'delete volumes'];
    return [name, node ? roleOf(node) : '', steps.filter(Boolean).join(', ') || 'none'];
  });
  if (rows.length > 0) print(context, `\n${renderTable(['MACHINE', 'ROLE', 'STEPS'], rows)}\n`);
  const leftovers = [...contents].flatMap(([name, one]) => {
    const fate = deleteVolumes ? 'deleted' : 'kept';
    return [
      ...one.volumes.map(({ Name, Status }) => [
        name,
        `volume ${Name}`,
        containerUsing(one, Name) ? 'kept' : fate,
        copyRole(Status),
      ]),
      ...(one.standbyDirectory ? [[name, 'standby copies', fate, '']] : []),
      ...one.containers.map((container) => [name, `container ${container.name}`, 'kept', '']),
    ];
  });
  if (leftovers.length > 0)
    print(context, `${renderTable(['MACHINE', 'CONTENTS', 'AFTERWARDS', 'STATE'], leftovers)}\n`);
  if (services?.length) {
    const names = truncatedList(services.map(({ Spec }) => Spec.Name).sort(), 10);
    print(context, `This stops ${plural(services.length, 'service')}: ${names}.`);
  }
  print(context, "The cluster's services, secrets, certificates, users and logs are erased.");
  print(context, "Backups stay on their targets. To read them, you need each target's password.");
  print(context, `Contexts to remove: ${contexts.join(', ')}.`);
}

function incomplete(name: string, failures: readonly string[]): CliError {
  const lines = [
    `\nThese machines have not left cluster ${name}:`,
    ...failures.map((text) => `  ${text.replaceAll('\n', '\n    ')}`),
    'To finish, run this command again when they are reachable.',
    `If they are gone for good, run \`swarmctl context rm --force ${name}\`.`,
  ];
  return new CliError(lines.join('\n'));
}
