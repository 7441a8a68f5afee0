import type { DrainStep, RebalancePlan } from '../../../../common/api/cluster/maintenance.ts';
import type { Info, NodeObject, TaskObject } from '../../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { plural } from '../../../../common/base/text.ts';
import { CliError } from '../../../base/cli-error.ts';
import type { Report } from '../install.ts';
import { eventually } from '../node-steps.ts';
import { unreadyReason } from '../plan/membership.ts';
import { isManager } from '../plan/plan.ts';
import { RemoteError } from '../remote/errors.ts';
import type { Machine } from '../remote/machine.ts';
import { quorumRisk } from '../upgrade/plan.ts';
import { isUp } from './hosts.ts';
import type { ClusterOperator } from './operator.ts';
import { type JournalEntry, readJournal, withJournal } from './reboot-journal.ts';
import { bootIdOf, movesTask, type NodeReboot } from './reboot-plan.ts';
import { type ServiceFault, serviceOfSlot, unrelatedFaults } from './services.ts';

/**
 * Reboots only the boot whose ID starts with `$1`, and only while `$2` is true. Late in a shutdown,
 * systemd no longer tells its state.
 */
const REBOOT = `
case $(cat /proc/sys/kernel/random/boot_id) in "$1"*) ;; *) echo rebooted; exit ;; esac
is_up() { systemctl is-system-running | grep -Eqx 'initializing|starting|running|degraded|maintenance'; }
$2 && is_up || exit 0
if errors=$(systemctl reboot 2>&1) || ! is_up; then echo accepted; else echo "$errors"; fi
`;
export const RUNNING_TASKS = '/tasks?filters={"desired-state":["running"]}';

export interface Turn {
  readonly host: NodeReboot;
  readonly machine: Machine;
  /** The entry of an interrupted run. */
  readonly entry: JournalEntry | undefined;
  /** The services whose tasks the plan showed as stopping. */
  readonly stopping: ReadonlySet<string>;
  /** Skips the waits for services. */
  readonly force: boolean;
  readonly report: Report;
}

/** Drains, reboots and restores one node. Each step is safe to repeat. */
export async function rebootNode(operator: ClusterOperator, turn: Turn): Promise<void> {
  const { host, machine, force, report } = turn;
  const { managers } = operator;
  const node = await operator.get<NodeObject>(`/nodes/${host.node.ID}`);
  const faults = await operator.faults();
  const before = turn.entry ? unrelatedFaults(faults, await operator.tasksOn(node)) : faults;
  const entry = {
    bootId: turn.entry?.bootId || bootIdOf(host.facts),
    availability: turn.entry?.availability ?? node.Spec.Availability,
    startedAt: Math.floor(Date.now() / 1000),
  };
  if (!entry.bootId) throw new CliError('the machine has no boot ID to prove a reboot');
  // With fewer than three managers, the key cannot be read once this one is down.
  const key = isManager(node) ? await eventually(() => managers.unlockKey()) : undefined;
  await record(operator, node.ID, entry);
  if (host.stage !== 'verify') {
    if (isUp(node) && host.state === 'member') await moveTasks(operator, turn, before);
    await operator.waitFor(async () => {
      const risk = host.state === 'member' && quorumRisk(await managers.get('/nodes'), node.ID);
      if (risk) throw new CliError(risk);
    });
    report('rebooting');
    await awaitNewBoot(operator, machine, entry.bootId);
  }
  report('waiting for the node');
  await operator.waitFor(() => checkNode(operator, { node, machine, key }));
  // A paused node would not start the tasks that are pinned to it.
  const Availability = entry.availability;
  await managers.updateNode(node.ID, {
    Availability: Availability === 'drain' ? 'drain' : 'active',
  });
  if (!force) await operator.awaitServices(before, report);
  await managers.updateNode(node.ID, { Availability });
  await record(operator, node.ID, { ...entry, availability: undefined });
  report('rebooted');
}

/** Moves replicas back to the rebooted nodes. Returns how many moved. */
export async function rebalance(
  operator: ClusterOperator,
  nodes: readonly NodeObject[],
  { force, report }: Pick<Turn, 'force' | 'report'>,
): Promise<number> {
  const preview = await operator.post<RebalancePlan>('/services/rebalance?dryRun=1');
  const wanted = preview.Moves.filter(({ ToNodeID }) => nodes.some(({ ID }) => ID === ToNodeID));
  const query = [...new Set(wanted.map(({ ServiceID }) => `service=${ServiceID}`))].join('&');
  if (!query) return 0;
  report('rebalancing');
  const before = await operator.faults();
  const { Moves } = await operator.post<RebalancePlan>(`/services/rebalance?${query}`);
  const ids = new Set(Moves.map(({ TaskID }) => TaskID));
  if (force) return ids.size;
  await operator.waitFor(async () => {
    const tasks = await operator.get<TaskObject[]>(RUNNING_TASKS);
    const left = tasks.filter(({ ID, PlannedNodeID }) => ids.has(ID) && PlannedNodeID);
    if (left.length > 0) throw new CliError(`${plural(left.length, 'task')} did not move back`);
  });
  await operator.awaitServices(before, report);
  report('done');
  return ids.size;
}

function record({ managers }: ClusterOperator, id: string, entry: JournalEntry): Promise<void> {
  return managers.updateSpec((spec) =>
    withJournal(spec, new Map(readJournal(spec, Date.now())).set(id, entry)),
  );
}

/** The tasks that stay get their stop signal and grace period from the daemon, at the shutdown. */
async function moveTasks(
  operator: ClusterOperator,
  { host: { node }, stopping, force, report }: Turn,
  before: readonly ServiceFault[],
): Promise<void> {
  const isExpected = ({ Action, Name }: DrainStep) =>
    force || Action === 'stay' || stopping.has(serviceOfSlot(Name));
  const steps = await operator.previewDrain(node, false);
  // Without a drain, pinned tasks return by themselves, even if this command is interrupted.
  if (
    !node.Drain &&
    steps.every((step) => !movesTask(step) && (step.Action === 'stop' || isExpected(step)))
  )
    return;
  await operator.drain(node, { moveVolumes: false, isExpected }, report);
  if (!force) await operator.awaitServices(before, report);
}

async function awaitNewBoot(operator: ClusterOperator, machine: Machine, bootId: string) {
  // An inhibitor can delay an accepted reboot, and a second request would then be refused.
  let isAccepted = false;
  const output = await operator.waitFor(async () => {
    const args = [bootId, `${!isAccepted}`];
    const text = await machine.run(REBOOT, { args }).catch((error: unknown) => {
      const reason = error instanceof RemoteError ? error.reason : errorMessage(error);
      throw new CliError(
        `the machine has not come back: ${reason}\nCheck its console at your provider.`,
      );
    });
    const word = text.trim();
    isAccepted ||= word === 'accepted';
    if (word === '' || word === 'accepted')
      throw new CliError('the machine is still shutting down');
    return word;
  });
  if (output !== 'rebooted') throw new CliError(`systemctl refused the reboot: ${output}`);
}

/** Throws until the new daemon has registered and, on a manager, has caught up with Raft. */
async function checkNode(
  { managers }: ClusterOperator,
  { node, machine, key }: { node: NodeObject; machine: Machine; key: string | undefined },
): Promise<void> {
  const fail = (reason: string) => new CliError(`${reason}\nSee \`journalctl -u swarmd\` there.`);
  const { Swarm } = await machine.api<Info>('GET', '/info');
  if (Swarm.LocalNodeState === 'locked' && key) {
    await machine.api('POST', '/swarm/unlock', { body: { UnlockKey: key } });
  }
  if (Swarm.LocalNodeState !== 'active' || Swarm.Error)
    throw fail(Swarm.Error || `the node's state is ${Swarm.LocalNodeState}`);
  const path = `/nodes/${node.ID}`;
  // A manager's read is linearizable, so it proves the quorum too.
  const reason = unreadyReason(
    await (isManager(node) ? machine.api<NodeObject>('GET', path) : managers.get<NodeObject>(path)),
  );
  if (reason) throw fail(reason);
}
