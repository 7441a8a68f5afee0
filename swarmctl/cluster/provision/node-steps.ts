import type { Info } from '../../../common/api/docker/objects.ts';
import { systemClock } from '../../../common/async/clock.ts';
import { retry } from '../../../common/async/retry.ts';
import { PROVISION_LIMITS } from '../../../common/limits/provision.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import { closeSharedConnection } from '../../client/ssh/multiplex.ts';
import type { ServerPackage } from '../release/server-package.ts';
import type { Facts } from './facts/facts.ts';
import { installPackage, type Report, reconnecting } from './install.ts';
import { type NodePlan, needsGrant } from './plan/plan.ts';
import { RemoteError } from './remote/errors.ts';
import type { Machine } from './remote/machine.ts';

const timeoutMs = PROVISION_LIMITS.ready.max * 1000;

/** The package does not start a service that was disabled, or that policy-rc.d forbids. */
const START = `
systemctl enable -q --now swarmd && exit
journalctl -u swarmd -n 8 -o cat --no-pager >&2
exit 1
`;

/** Lets the docker CLI use the context. The package removes the link. */
const LINK_DOCKER = `
script=/usr/share/swarm-ts/docker-ssh
command -v docker || [ ! -x $script ] || ln -sf $script /usr/local/bin/docker
`;

const GRANT = 'gpasswd -a "$1" swarm';

/** Performs the steps before `init` or `join`. */
export async function prepareNode(
  machine: Machine,
  { facts, role, steps }: NodePlan,
  file: ServerPackage | undefined,
  report: Report,
): Promise<void> {
  if (file && steps.includes('install')) {
    await installPackage(machine, file, report, { recommended: true });
  }
  await reconnecting(report, async () => {
    if (steps.includes('grant')) await machine.run(GRANT, { args: [facts.user] });
    if (!steps.includes('init') && !steps.includes('join')) return;
    if (role === 'manager') await machine.run(LINK_DOCKER);
    await machine.run(START, { timeoutMs });
    report('installed');
  });
}

/** Lets a context use a manager that was promoted after it had joined. */
export async function prepareContextHost(machine: Machine, facts: Facts): Promise<void> {
  await machine.run(LINK_DOCKER);
  if (!needsGrant(facts)) return;
  await machine.run(GRANT, { args: [facts.user] });
  await closeSharedConnection(machine.destination);
}

/** Stops the node's tasks, unless an earlier attempt got through. It needs no quorum. */
export async function leaveCluster(machine: Machine): Promise<void> {
  const state = async () => (await machine.api<Info>('GET', '/info')).Swarm.LocalNodeState;
  await eventually(async () => {
    await machine.run('systemctl is-active -q swarmd || systemctl start swarmd', { timeoutMs });
    if ((await state()) !== 'inactive') await machine.api('POST', '/swarm/leave?force=1');
    const after = await state();
    if (after !== 'inactive') throw new CliError(`the node is still ${after}`);
  });
}

/** Posts to `path` unless an earlier attempt got through, and returns the active node's ID. */
export function enterCluster(machine: Machine, path: string, body: object): Promise<string> {
  const state = async () => (await machine.api<Info>('GET', '/info')).Swarm;
  return eventually(async () => {
    if ((await state()).LocalNodeState === 'inactive') await machine.api('POST', path, { body });
    const { LocalNodeState, NodeID, Error: reason } = await state();
    if (LocalNodeState === 'active') return NodeID;
    throw new CliError(reason || `the node is still ${LocalNodeState}`);
  });
}

/** Retries through elections and lost connections, but not a refused request or login. */
export function eventually<T>(attempt: () => Promise<T>): Promise<T> {
  const isRetryable = (error: unknown) => {
    if (error instanceof ApiError) return error.status >= 500;
    if (!(error instanceof RemoteError)) return true;
    return ['disconnected', 'unreachable', 'timeout', 'script'].includes(error.kind);
  };
  const delayMs = (count: number) => Math.min(200 * count, 3000);
  return retry(systemClock, { delayMs, timeoutMs, isRetryable }, attempt);
}
