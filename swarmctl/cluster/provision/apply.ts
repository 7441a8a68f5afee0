import { Semaphore } from '../../../common/async/semaphore.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { PROVISION_LIMITS } from '../../../common/limits/provision.ts';
import { withPort } from '../../../common/net/ip-port.ts';
import { CliError } from '../../base/cli-error.ts';
import type { ServerPackage } from '../release/server-package.ts';
import { emptySpec } from '../swarm/spec.ts';
import { type ManagerApi, readCluster } from './cluster-reader.ts';
import { MANAGER_PORT } from './facts/probes.ts';
import type { Report } from './install.ts';
import { enterCluster, eventually, prepareNode } from './node-steps.ts';
import { FOUNDERS_LABEL, foundersLabel, unreadyReason } from './plan/membership.ts';
import type { NodePlan, Plan, Role } from './plan/plan.ts';
import type { Progress } from './progress.ts';
import { RemoteError } from './remote/errors.ts';
import type { Machine } from './remote/machine.ts';

export interface Execution {
  readonly plan: Plan;
  readonly addresses: ReadonlyMap<string, string>;
  /** By architecture. */
  readonly packages: ReadonlyMap<string, ServerPackage>;
  readonly addressPool: readonly string[];
  /** Whether a new cluster encrypts its data path. */
  readonly isEncrypted: boolean;
  /** An existing manager, or the machine that will be the first. */
  readonly manager: ManagerApi;
  readonly machineOf: (name: string) => Machine;
  readonly progress: Pick<Progress, 'set'>;
}

/** Returns the node IDs by machine name, once all nodes are ready. */
export async function applyPlan(execution: Execution): Promise<ReadonlyMap<string, string>> {
  const { plan, packages } = execution;
  const ids = new Map<string, string>();
  for (const { facts } of plan.nodes) {
    if (facts.info?.Swarm.NodeID) ids.set(facts.name, facts.info.Swarm.NodeID);
  }
  // No machine joins until all are installed, so a bad one can still be swapped for another.
  await inParallel(execution, plan.nodes, (machine, node, report) =>
    prepareNode(machine, node, packages.get(node.facts.architecture), report),
  );
  const first = plan.nodes.filter(({ steps }) => steps.includes('init'));
  await inParallel(execution, first, async (machine, _node, report) => {
    report('creating the cluster');
    ids.set(machine.name, await initialize(execution, machine));
  });
  await awaitReady(execution, ids);
  const joining = (role: Role) =>
    plan.nodes.filter((node) => node.role === role && node.steps.includes('join'));
  // Raft adds one member at a time.
  for (const batch of [...joining('manager').map((node) => [node]), joining('worker')]) {
    const { info, nodes } = await readCluster(execution.manager);
    const ready = nodes.filter((node) => !unreadyReason(node));
    await inParallel(execution, batch, async (machine, { role }, report) => {
      report(`joining as a ${role}`);
      const body = {
        ...addressFields(execution, machine),
        RemoteAddrs: ready.flatMap((node) => node.ManagerStatus?.Addr ?? []),
        JoinToken: info.JoinTokens[role === 'manager' ? 'Manager' : 'Worker'],
      };
      ids.set(machine.name, await enterCluster(machine, '/swarm/join', body));
    });
    await awaitReady(execution, ids);
  }
  return ids;
}

async function initialize(execution: Execution, machine: Machine): Promise<string> {
  const { plan, addressPool, isEncrypted, manager } = execution;
  const founders = foundersLabel(plan.nodes.map(({ facts }) => facts));
  const id = await enterCluster(machine, '/swarm/init', {
    ...addressFields(execution, machine),
    DataPathPort: plan.dataPathPort,
    DefaultAddrPool: addressPool,
    SubnetSize: 24,
    Spec: {
      ...emptySpec(),
      Labels: { [FOUNDERS_LABEL]: founders },
      ...(isEncrypted && { DataPath: { Encryption: 'wireguard' } }),
    },
  });
  const { Spec } = (await readCluster(manager)).info;
  if (Spec.Labels?.[FOUNDERS_LABEL] !== founders) {
    throw new CliError('became a member of another cluster after it was checked');
  }
  // A daemon ignores the fields that it does not know.
  if (isEncrypted && Spec.DataPath?.Encryption !== 'wireguard') {
    throw new CliError(
      'its swarmd does not support --data-path-encryption, and created the cluster without it.\nRun `swarmctl leave --force` and `apt remove swarm-ts` there, and use the --release that this client came with.',
    );
  }
  return id;
}

function addressFields({ addresses }: Execution, { name }: Machine) {
  return {
    ListenAddr: withPort('0.0.0.0', MANAGER_PORT),
    AdvertiseAddr: withPort(addresses.get(name) ?? '', MANAGER_PORT),
  };
}

function awaitReady({ manager, progress }: Execution, ids: Map<string, string>): Promise<void> {
  return eventually(async () => {
    const { nodes } = await readCluster(manager);
    const failures = [...ids].flatMap(([name, id]) => {
      const reason = unreadyReason(nodes.find(({ ID }) => ID === id));
      progress.set(name, reason ? 'waiting until ready' : 'ready');
      return reason ? [`${name}: ${reason}. See \`journalctl -u swarmd\` there.`] : [];
    });
    if (failures.length > 0) throw incomplete(failures);
  });
}

/** Lets every machine finish, and then reports all failures. */
async function inParallel(
  { machineOf, progress }: Execution,
  nodes: readonly NodePlan[],
  step: (machine: Machine, node: NodePlan, report: Report) => Promise<void>,
): Promise<void> {
  const slots = new Semaphore(PROVISION_LIMITS.installs.max);
  const failures: string[] = [];
  const run = async (node: NodePlan) => {
    const { name } = node.facts;
    try {
      await step(machineOf(name), node, (status, detail) => progress.set(name, status, detail));
    } catch (error) {
      progress.set(name, 'failed');
      failures.push(
        error instanceof RemoteError ? error.message : `${name}: ${errorMessage(error)}`,
      );
    }
  };
  await Promise.all(nodes.map((node) => slots.run(() => run(node))));
  if (failures.length > 0) throw incomplete(failures);
}

function incomplete(failures: readonly string[]): CliError {
  const details = failures.map((text) => `\nERROR: ${text.replaceAll('\n', '\n  ')}\n`).join('');
  return new CliError(`${details}\nFix the cause, and run the same command again to continue.`);
}
