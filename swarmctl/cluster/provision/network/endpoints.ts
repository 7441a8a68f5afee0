import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { parseIpPort } from '../../../../common/net/ip-port.ts';
import type { Facts } from '../facts/facts.ts';
import { type Endpoint, GOSSIP_PORT, MANAGER_PORT } from '../facts/probes.ts';
import { canProbe } from '../plan/machine-checks.ts';
import { isMember, nodeName, nodeOf, unreadyReason } from '../plan/membership.ts';
import { isManager, type Plan, type Survey } from '../plan/plan.ts';
import { error, type Problem } from '../plan/problem.ts';
import { addressOf, candidatesOf, selectAddresses } from './addresses.ts';

/** The value of `--advertise-addr` for each machine that has one. */
export type Selectors = ReadonlyMap<string, string>;

/** The cluster's members and the new machines. Machines that cannot join are left out. */
export function planEndpoints(
  { machines, peers, cluster }: Survey,
  plan: Plan,
  selectors: Selectors,
): { endpoints: Endpoint[]; problems: Problem[] } {
  const all = [...machines, ...peers];
  const endpoints = (cluster?.nodes ?? []).flatMap((node) => {
    const facts = all.find((each) => each.info?.Swarm.NodeID === node.ID && canProbe(each));
    return facts || (isManager(node) && !unreadyReason(node)) ? [memberEndpoint(node, facts)] : [];
  });
  const problems: Problem[] = [];
  for (const { facts, role } of plan.nodes) {
    const { name, instance } = facts;
    const selector = selectors.get(name);
    if (selector && nodeOf(cluster, facts)) problems.push(...changedAddress(facts, selector));
    const isRepeated = all.find((each) => each.instance === instance) !== facts;
    if (isMember(facts) || isRepeated || !canProbe(facts)) continue;
    const candidates = candidatesOf(facts, all, selector);
    if (candidates.length === 0) problems.push(noAddress(facts, selector));
    else endpoints.push({ name, candidates, ...NEW_NODES[role], isMember: false, hasSsh: true });
  }
  return { endpoints, problems };
}

const NEW_NODES = {
  manager: { isManager: true, tcpPorts: [MANAGER_PORT, GOSSIP_PORT] },
  worker: { isManager: false, tcpPorts: [GOSSIP_PORT] },
};

function memberEndpoint(node: NodeObject, facts: Facts | undefined): Endpoint {
  const raft = parseIpPort(node.ManagerStatus?.Addr ?? '');
  const gossip = node.Description.Listeners?.find(({ Name }) => Name === 'gossip');
  const ip = facts?.info?.Swarm.NodeAddr || raft?.ip || node.Status.Addr;
  return {
    name: facts?.name ?? `node ${nodeName(node)}`,
    candidates: [addressOf(facts?.addresses ?? [], ip)],
    tcpPorts: [...(raft ? [raft.port] : []), gossip?.Port ?? GOSSIP_PORT],
    isManager: isManager(node),
    isMember: true,
    hasSsh: facts !== undefined,
  };
}

function changedAddress(facts: Facts, selector: string): Problem[] {
  const advertised = facts.info?.Swarm.NodeAddr;
  if (selectAddresses(facts, selector).some(({ ip }) => ip === advertised)) return [];
  const text = `already a member with the address ${advertised}`;
  return [error(facts.name, text, 'Members keep their address: omit --advertise-addr.')];
}

function noAddress({ name, addresses }: Facts, selector: string | undefined): Problem {
  const found = addresses.map(({ ip, device }) => `${ip} (${device})`).join(', ') || 'none';
  const text = `no unique address${selector ? ` matches "${selector}"` : ''}; it has ${found}`;
  const remedy = 'Connect the machines to one network, or pass --advertise-addr HOST=IP.';
  return error(name, text, remedy);
}
