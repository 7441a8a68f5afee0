import type { NodeObject, TaskObject } from '../../../../common/api/docker/objects.ts';
import type { ServiceOutcome } from '../../../../common/api/health/outcome.ts';
import { type Clock, sleep } from '../../../../common/async/clock.ts';
import { retry } from '../../../../common/async/retry.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { plural, truncatedList } from '../../../../common/base/text.ts';
import { VERSION } from '../../../../common/base/version.ts';
import { CliError } from '../../../base/cli-error.ts';
import { nodeName, unreadyReason } from '../plan/membership.ts';
import { RemoteError } from '../remote/errors.ts';
import {
  containerOf,
  type DaemonState,
  lostTasks,
  tasksToKeep,
  unhealthyReason,
} from './health.ts';
import { isPending, type Member, needsRepair, quorumRisk, upgradeOrder } from './plan.ts';

const POLL_MS = 1_000;
/** A daemon that crashes soon after its start must not pass. */
const MIN_HEALTHY_MS = 5_000;

export interface ClusterDriver {
  /** A linearizable read; through `via` if that is a manager, which shows that it has caught up. */
  nodes(via?: Member): Promise<readonly NodeObject[]>;
  tasks(member: Member): Promise<readonly TaskObject[]>;
  outcomes(): Promise<readonly ServiceOutcome[]>;
  daemon(member: Member): Promise<DaemonState>;
  /** Installs the package unless it is installed, starts its daemon, and unlocks it. */
  upgrade(member: Member): Promise<void>;
}

export interface Rollout {
  readonly clock: Clock;
  readonly driver: ClusterDriver;
  readonly members: readonly Member[];
  readonly timeoutMs: number;
  readonly report: (member: Member, status: string) => void;
}

export interface Halt {
  readonly reason: string;
  /** Undefined if the rollout stopped between two nodes. */
  readonly failed: Member | undefined;
  readonly untouched: readonly Member[];
}

/** Upgrades one node at a time. Returns why it stopped, or undefined when all are healthy. */
export async function rollOut(rollout: Rollout): Promise<Halt | undefined> {
  let untouched = rollout.members.filter(isPending);
  let current: Member | undefined;
  try {
    for (;;) {
      const next = await waitFor(rollout, () => chooseNext(rollout, untouched));
      if (!next) return undefined;
      const before = needsRepair(next)
        ? undefined
        : await waitFor(rollout, () => baseline(rollout, next));
      current = next;
      untouched = untouched.filter(({ node }) => node.ID !== next.node.ID);
      await rollout.driver.upgrade(next);
      await verify(rollout, next, before);
      current = undefined;
    }
  } catch (error) {
    if (current) rollout.report(current, 'failed');
    const reason = current && error instanceof RemoteError ? error.reason : errorMessage(error);
    return { reason, failed: current, untouched };
  }
}

/** Throws unless the cluster is healthy. The order is derived anew, because leadership moves. */
async function chooseNext(
  { driver, members }: Rollout,
  pending: readonly Member[],
): Promise<Member | undefined> {
  const broken = pending.find(needsRepair);
  if (broken) return broken;
  const nodes = await driver.nodes();
  const byId = new Map(nodes.map((node) => [node.ID, node]));
  for (const { node, isSkipped } of members) {
    const reason = !isSkipped && unreadyReason(byId.get(node.ID));
    if (reason) throw new CliError(`${nodeName(node)}: ${reason}`);
  }
  const [next] = pending
    .map((member) => ({ ...member, node: byId.get(member.node.ID) ?? member.node }))
    .sort(upgradeOrder);
  const risk = next && quorumRisk(nodes, next.node.ID);
  if (risk) throw new CliError(risk);
  return next;
}

interface Baseline {
  readonly tasks: readonly TaskObject[];
  readonly containers: DaemonState['containers'];
}

async function baseline({ driver }: Rollout, member: Member): Promise<Baseline> {
  const daemon = await driver.daemon(member);
  const tasks = tasksToKeep(await driver.tasks(member), await driver.outcomes(), daemon);
  return { tasks, containers: daemon.containers };
}

async function verify(
  rollout: Rollout,
  member: Member,
  before: Baseline | undefined,
): Promise<void> {
  const { clock, driver, report } = rollout;
  const healthyDaemon = async () => {
    const daemon = await driver.daemon(member);
    // The node's own error says more than a failed read through it.
    const nodes = daemon.swarm.Error ? [] : await driver.nodes(member);
    const reason = unhealthyReason(
      daemon,
      nodes.find(({ ID }) => ID === member.node.ID),
    );
    if (reason) throw new CliError(reason);
    return daemon;
  };
  report(member, 'checking health');
  const lost = await waitFor(rollout, async () => {
    const { invocation } = await healthyDaemon();
    await sleep(clock, MIN_HEALTHY_MS);
    const daemon = await healthyDaemon();
    if (daemon.invocation !== invocation) throw new CliError('swarmd keeps restarting');
    return lostTasks(before?.tasks ?? [], await driver.tasks(member), daemon);
  });
  if (lost.length > 0) {
    const describe = (task: TaskObject) =>
      `${before?.containers.get(containerOf(task))} (${task.Status.Err || 'shut down'})`;
    throw new CliError(
      `${plural(lost.length, 'task')} stopped: ${truncatedList(lost.map(describe), 5)}`,
    );
  }
  report(member, `healthy on ${VERSION}`);
}

function waitFor<T>({ clock, timeoutMs }: Rollout, check: () => Promise<T>): Promise<T> {
  return retry(clock, { delayMs: POLL_MS, timeoutMs }, check);
}
