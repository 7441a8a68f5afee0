import { CliError } from '../../base/cli-error.ts';
import { parseDestination, type SshDestination } from '../../client/ssh/destination.ts';
import type { Context } from '../../output/context.ts';
import { currentContext, readCurrentCluster } from './cluster-context.ts';
import type { Facts } from './facts/facts.ts';
import { readInventory } from './inventory.ts';
import { isMember } from './plan/membership.ts';
import { error } from './plan/problem.ts';
import { machineName } from './remote/machine.ts';
import type { Surveyor } from './surveyor.ts';

interface Search {
  /** More machines to try, after those that the context knows. */
  readonly hosts?: readonly SshDestination[];
  /** The current context may be unusable. */
  readonly isOptional?: boolean;
  readonly remedy: string;
  /** The error if no machine is known, where `remedy` would mislead. */
  readonly withoutMachines?: string;
}

export const isActiveManager = ({ info }: Facts): boolean => Boolean(info?.Swarm.ControlAvailable);

export function contextMachine({ api: { host } }: Context): SshDestination[] {
  return sshMachine(host);
}

/** Empty unless `host` is an `ssh://` URL. */
export function sshMachine(host = ''): SshDestination[] {
  return host.startsWith('ssh://') ? [{ ...parseDestination(host), socket: undefined }] : [];
}

/** A running manager of the current context's cluster. The context's own may be down. */
export async function findManager(
  context: Context,
  surveyor: Surveyor,
  { hosts = [], isOptional = false, remedy, withoutMachines }: Search,
): Promise<Facts> {
  const { clusterId, candidates } = await entryPoints(context, isOptional);
  if (withoutMachines && candidates.length === 0) throw new CliError(withoutMachines);
  for (const destination of [...candidates, ...(clusterId ? hosts : [])]) {
    await surveyor.inspectQuietly([destination], error);
    const facts = surveyor.inspected.find(({ name }) => name === machineName(destination));
    if (!facts || !isActiveManager(facts)) continue;
    if (!clusterId || facts.info?.Swarm.Cluster?.ID === clusterId) return facts;
  }
  const lines = [
    'no running manager was found over SSH',
    ...surveyor.inspected.map((facts) => `  ${facts.name}: ${describe(facts)}`),
    ...surveyor.problems.map((one) => `  ${one.machine}: ${one.text}\n    ${one.remedy}`),
    remedy,
  ];
  throw new CliError(lines.join('\n'));
}

/** The machines through which the current context's cluster may be reached. */
async function entryPoints(context: Context, isOptional: boolean) {
  const own = contextMachine(context);
  let clusterId = String(currentContext(context)?.Metadata?.['SwarmClusterID'] ?? '');
  try {
    if (!clusterId && own.length === 0) clusterId = (await readCurrentCluster(context)).info.ID;
  } catch (failure) {
    if (!isOptional) throw failure;
  }
  return { clusterId, candidates: [...own, ...(await readInventory(context, clusterId)).values()] };
}

function describe(facts: Facts): string {
  if (!isMember(facts)) return 'not in a cluster';
  if (!facts.info) return 'swarmd does not respond; see `journalctl -u swarmd` there';
  const { LocalNodeState: state, Error: reason } = facts.info.Swarm;
  if (state === 'locked') return 'locked; run `swarmctl swarm unlock` there';
  return state === 'active' ? 'not a manager of this cluster' : reason || state;
}
