import { outerPort } from '../../../../common/cluster/data-path-ports.ts';
import { isPublicAddress } from '../../../../common/net/public-address.ts';
import type { Endpoint, ProbeResult } from '../facts/probes.ts';
import { canProbe } from '../plan/machine-checks.ts';
import { isMember } from '../plan/membership.ts';
import type { PlanOptions, Survey } from '../plan/plan.ts';
import { error, type Problem, warning } from '../plan/problem.ts';
import {
  cleartextWarning,
  encryptionState,
  isEncrypted,
  settingWarnings,
} from './data-path-warnings.ts';
import { isBlocked, sendersOf } from './diagnose.ts';

export interface DataPathRequest {
  readonly survey: Survey;
  /** With one address each. */
  readonly endpoints: readonly Endpoint[];
  /** The VXLAN port. */
  readonly port: number;
  readonly flag: PlanOptions['dataPathEncryption'];
}

export interface DataPath {
  readonly isEncrypted: boolean;
  readonly isPublic: boolean;
  /** Unencrypted on public addresses, and the command did not ask for that. */
  readonly isExposed: boolean;
  /** The ports that must be open between the nodes. WireGuard's is first. */
  readonly udpPorts: readonly number[];
  readonly problems: readonly Problem[];
}

/** A `preferred` encryption is checked, and only warns of its obstacles. */
function demandOf(request: DataPathRequest): 'required' | 'preferred' | 'none' {
  const { survey, flag } = request;
  if (survey.cluster ? isEncrypted(survey.cluster) : flag === 'wireguard') return 'required';
  return flag !== 'none' && usesPublicAddress(request) ? 'preferred' : 'none';
}

function usesPublicAddress({ endpoints }: DataPathRequest): boolean {
  return endpoints.some(({ candidates }) => candidates.some(({ ip }) => isPublicAddress(ip)));
}

/** A cluster that is switching uses both ports. */
function requiredPorts(
  { survey: { cluster }, port }: DataPathRequest,
  encrypts: boolean,
): number[] {
  const wireguard = outerPort('wireguard', port);
  if (cluster && encryptionState(cluster) !== (encrypts ? 'on' : 'off')) return [wireguard, port];
  return [encrypts ? wireguard : port];
}

export function udpPortsToProbe(request: DataPathRequest): number[] {
  const demand = demandOf(request);
  if (demand === 'preferred') return [outerPort('wireguard', request.port), request.port];
  return requiredPorts(request, demand === 'required');
}

/** Decides whether a new cluster encrypts its data path. An existing one keeps its setting. */
export function planDataPath(request: DataPathRequest, results: readonly ProbeResult[]): DataPath {
  const { cluster } = request.survey;
  const demand = demandOf(request);
  const port = outerPort('wireguard', request.port);
  const blocked = (number: number) =>
    results.filter((each) => each.protocol === 'udp' && each.port === number && isBlocked(each));
  const problem = demand === 'required' ? error : warning;
  const obstacles = demand === 'none' ? [] : [...machineObstacles(request.survey, port, problem)];
  // Where a firewall has to be changed anyway, the port to open is WireGuard's.
  const isPortUsable = blocked(port).length === 0 || blocked(request.port).length > 0;
  const isPossible = !cluster && obstacles.length === 0 && isPortUsable;
  const encrypts = demand === 'required' || (demand === 'preferred' && isPossible);
  const isExposed = demand === 'preferred' && !encrypts;
  const problems = [
    ...obstacles,
    ...(isExposed ? [...blockedPortWarnings(blocked(port)), cleartextWarning(cluster)] : []),
    ...(cluster ? settingWarnings(cluster) : []),
  ];
  const udpPorts = requiredPorts(request, encrypts);
  return {
    isEncrypted: encrypts,
    isPublic: usesPublicAddress(request),
    isExposed,
    udpPorts,
    problems,
  };
}

function* machineObstacles(
  { machines, peers }: Survey,
  port: number,
  problem: typeof error,
): Iterable<Problem> {
  // A fault of another member must not prevent adding a node.
  for (const facts of [...machines, ...(problem === error ? [] : peers)].filter(canProbe)) {
    if (!facts.has.has('wireguard')) {
      const remedy =
        "Boot the distribution's standard kernel, and reboot after a kernel upgrade. In a container, run `modprobe wireguard` on its host.";
      yield problem(
        facts.name,
        'the kernel lacks WireGuard, which encrypts traffic between nodes',
        remedy,
      );
    }
    const holder = facts.listeners.find((each) => each.protocol === 'udp' && each.port === port);
    // On a member, a socket of the kernel is the cluster's own.
    if (!holder || (isMember(facts) && !holder.process)) continue;
    const text = `the WireGuard port ${port}/udp is in use by ${holder.process || 'the kernel'}`;
    yield problem(
      facts.name,
      text,
      'Free the port. A new cluster can use another --data-path-port, to which WireGuard adds 3.',
    );
  }
}

function blockedPortWarnings(blocked: readonly ProbeResult[]): Problem[] {
  return [...new Map(blocked.map(({ to, port }) => [to, port]))].map(([name, port]) => {
    const from = sendersOf(blocked.filter(({ to }) => to === name));
    const remedy = `Allow ${port}/udp between the machines, in their firewalls and the provider's.`;
    return warning(name, `the WireGuard port ${port}/udp is blocked from ${from}`, remedy);
  });
}

/** The line of the plan; none for an unencrypted private network. */
export function describeDataPath({ isEncrypted, isPublic, udpPorts }: DataPath): string[] {
  if (isEncrypted)
    return [`Traffic between nodes: encrypted with WireGuard, on ${udpPorts[0]}/udp.`];
  return isPublic ? ['Traffic between nodes: not encrypted, on public addresses.'] : [];
}
