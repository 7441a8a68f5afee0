import type { Command } from 'commander';
import type { DrainStep } from '../../../common/api/cluster/maintenance.ts';
import type { NodeObject } from '../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { plural, truncatedList } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import {
  addPlanFlags,
  addTimeoutFlag,
  NODE_HELP,
  type PlanFlags,
} from '../../cluster/provision/flags.ts';
import type { Report } from '../../cluster/provision/install.ts';
import { type Host, isUp, roleOf } from '../../cluster/provision/maintenance/hosts.ts';
import {
  ClusterOperator,
  DEFAULT_TIMEOUT_S,
} from '../../cluster/provision/maintenance/operator.ts';
import {
  RUNNING_TASKS,
  rebalance,
  rebootNode,
} from '../../cluster/provision/maintenance/reboot.ts';
import {
  type Journal,
  readJournal,
  withJournal,
} from '../../cluster/provision/maintenance/reboot-journal.ts';
import {
  type NodeReboot,
  planReboot,
  type RebootStage,
  rebootOrder,
} from '../../cluster/provision/maintenance/reboot-plan.ts';
import { faultWarnings } from '../../cluster/provision/maintenance/services.ts';
import { rememberHosts, surveyCluster } from '../../cluster/provision/maintenance/survey.ts';
import { Managers } from '../../cluster/provision/managers.ts';
import { type Cluster, nodeName } from '../../cluster/provision/plan/membership.ts';
import { isManager } from '../../cluster/provision/plan/plan.ts';
import { Progress } from '../../cluster/provision/progress.ts';
import { reportProblems } from '../../cluster/provision/report.ts';
import { Surveyor } from '../../cluster/provision/surveyor.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { renderTable } from '../../output/table.ts';

interface Flags extends PlanFlags {
  readonly force?: boolean;
}

const STEPS: Record<RebootStage, string> = {
  reboot: 'reboot',
  resume: 'finish the interrupted reboot',
  verify: 'restore; an interrupted run rebooted it',
  done: 'none; an interrupted run rebooted it',
};
/** The progress line of the last step. No hostname has a space. */
const ALL = 'all nodes';

export function register(cluster: Command, context: Context): void {
  const command = cluster
    .command('reboot')
    .description('Reboot machines one at a time, moving their tasks away first')
    .argument('[host...]', `${NODE_HELP} (default: all nodes)`)
    .option('--force', 'go on although tasks cannot move or services are unhealthy');
  addTimeoutFlag(command, 'each machine to return, and the services to recover', DEFAULT_TIMEOUT_S);
  addPlanFlags(command).action((hosts: string[], flags: Flags) =>
    Surveyor.use(context, (surveyor) => reboot(context, surveyor, hosts, flags)),
  );
}

async function reboot(
  context: Context,
  surveyor: Surveyor,
  words: readonly string[],
  flags: Flags,
): Promise<void> {
  const survey = await surveyCluster(context, surveyor, words);
  const { cluster, hosts } = survey;
  const named = survey.named.map((one): Host => {
    if ('node' in one) return one;
    throw new CliError(`${one.name} is not a node of this cluster: see \`swarmctl node ls\``);
  });
  const targets = words.length > 0 ? named : hosts;
  const operator = new ClusterOperator(Managers.among(hosts, surveyor.machineOf), flags.timeout);
  const journal = readJournal(cluster.info.Spec, Date.now());
  const drains = new Map<string, readonly DrainStep[]>();
  for (const { node } of targets.filter(({ node }) => isUp(node)))
    drains.set(node.ID, await operator.previewDrain(node, false));
  const { nodes, problems } = planReboot({
    cluster,
    targets,
    journal,
    drains,
    services: await operator.get('/services'),
    tasks: await operator.get(RUNNING_TASKS),
    copies: await operator.volumeCopies(),
  });
  reportProblems(context, [...faultWarnings(await operator.faults()), ...problems]);
  printPlan(context, cluster, nodes);
  if (flags.dryRun) return print(context, 'Dry run: nothing was changed.');
  await confirm(context, flags);
  await rememberHosts(context, surveyor, survey);

  print(context, '');
  const pending = nodes.filter(({ stage }) => stage !== 'done');
  const progress = new Progress(context, [...pending.map(({ node }) => nodeName(node)), ALL]);
  const force = Boolean(flags.force);
  await takeTurns(operator, surveyor, { pending, journal, progress, force });
  const report: Report = (status, detail) => progress.set(ALL, status, detail);
  const rebooted = nodes.map(({ node }) => node);
  const moved = await rebalance(operator, rebooted, { force, report }).catch((failure: unknown) => {
    throw new CliError(
      `\nAll machines were rebooted, but the rebalance stopped: ${errorMessage(failure)}\nTo finish, run this command again: it reboots none of them twice.`,
    );
  });
  await operator.managers.updateSpec((spec) => withJournal(spec, new Map()));
  report('done');
  const back = moved > 0 ? `, and moved ${plural(moved, 'task')} back` : '';
  const earlier = nodes.filter(({ stage }) => stage === 'done' || stage === 'verify').length;
  print(context, `\nRebooted ${plural(nodes.length - earlier, 'machine')}${back}.`);
  if (earlier > 0) print(context, `An interrupted run had rebooted ${plural(earlier, 'machine')}.`);
}

interface Turns {
  readonly pending: readonly NodeReboot[];
  readonly journal: Journal;
  readonly progress: Progress;
  readonly force: boolean;
}

/** Stops at the first failure. */
async function takeTurns(
  operator: ClusterOperator,
  { machineOf }: Surveyor,
  { pending, journal, progress, force }: Turns,
): Promise<void> {
  const stopping = new Set(pending.flatMap(({ down, reduced }) => [...down, ...reduced]));
  for (let left = pending; left.length > 0; ) {
    // The order is derived anew, because leadership moves.
    const nodes = await operator.get<NodeObject[]>('/nodes');
    const [host, ...rest] = left
      .map((one) => ({ ...one, node: nodes.find(({ ID }) => ID === one.node.ID) ?? one.node }))
      .sort(rebootOrder) as [NodeReboot, ...NodeReboot[]];
    const name = nodeName(host.node);
    const report: Report = (status, detail) => progress.set(name, status, detail);
    const [machine, entry] = [machineOf(host.name), journal.get(host.node.ID)];
    try {
      await rebootNode(operator, { host, machine, entry, stopping, force, report });
    } catch (failure) {
      report('failed');
      const untouched = truncatedList(
        rest.map(({ node }) => nodeName(node)),
        20,
      );
      const lines = [
        `\nThe reboot stopped at ${name}: ${errorMessage(failure)}\n`,
        ...(untouched ? [`Not rebooted: ${untouched}.`] : []),
        `To continue, fix the cause and run this command again. Until then, ${name} may stay drained.`,
      ];
      throw new CliError(lines.join('\n'));
    }
    left = rest;
  }
}

function printPlan(context: Context, { info }: Cluster, nodes: readonly NodeReboot[]): void {
  const rows = nodes.map(({ node, name, stage, moves, down, reduced }) => [
    nodeName(node),
    name,
    roleOf(node),
    `${moves > 0 ? `move ${plural(moves, 'task')}, ` : ''}${STEPS[stage]}`,
    [...down, ...reduced.map((service) => `${service} (some tasks)`)].join(', '),
  ]);
  print(
    context,
    `\n${renderTable(['NODE', 'MACHINE', 'ROLE', 'STEPS', 'DOWN MEANWHILE'], rows)}\n`,
  );
  print(context, 'This reboots one machine at a time, and waits for its node and the services.');
  if (nodes.some(({ down, reduced }) => down.length + reduced.length > 0))
    print(
      context,
      'Tasks that cannot move get their stop signal and grace period. Their data stays.',
    );
  print(context, 'A machine that is down answers no client: only a load balancer hides that.');
  if (info.Spec.EncryptionConfig?.AutoLockManagers && nodes.some(({ node }) => isManager(node)))
    print(context, 'Managers are unlocked after their reboot.');
}
