import { randomUUID } from 'node:crypto';
import { splitOnce } from '../../../../common/base/text.ts';
import {
  type Endpoint,
  PROBE_PROCESS,
  type Probe,
  type ProbeResult,
  planProbes,
} from '../facts/probes.ts';
import type { Plan, PlanOptions, Survey } from '../plan/plan.ts';
import { error, type Problem } from '../plan/problem.ts';
import type { Machine } from '../remote/machine.ts';
import { chooseAddresses } from './addresses.ts';
import { type DataPath, planDataPath, udpPortsToProbe } from './data-path.ts';
import { networkProblems } from './diagnose.ts';
import { planEndpoints, type Selectors } from './endpoints.ts';
import { COLLECT, LISTEN, SEND, WITH_SESSION_PID } from './scripts.ts';

/** Finds the address that each machine should advertise, and tests the paths between those. */
export async function checkNetwork(
  machineOf: (name: string) => Machine,
  survey: Survey,
  plan: Plan,
  { selectors, dataPathEncryption }: PlanOptions & { readonly selectors: Selectors },
): Promise<{ addresses: ReadonlyMap<string, string>; dataPath: DataPath; problems: Problem[] }> {
  const { endpoints, problems } = planEndpoints(survey, plan, selectors);
  const listed = new Set(survey.machines.map(({ name }) => name));
  const probe = (among: readonly Endpoint[], udpPorts = [plan.dataPathPort]) => {
    // A fault between two other members must not prevent adding a node.
    const probes = planProbes(among, udpPorts).filter(
      ({ from, to }) => listed.has(from) || listed.has(to),
    );
    return runProbes(machineOf, among, probes);
  };
  const hasChoice = endpoints.some(({ candidates }) => candidates.length > 1);
  const chosen = chooseAddresses(endpoints, hasChoice ? await probe(endpoints) : []);
  const request = {
    survey,
    endpoints: chosen ?? [],
    port: plan.dataPathPort,
    flag: dataPathEncryption,
  };
  const results = await probe(request.endpoints, udpPortsToProbe(request));
  const dataPath = planDataPath(request, results);
  const required = results.filter(
    ({ protocol, port }) => protocol === 'tcp' || dataPath.udpPorts.includes(port),
  );
  if (chosen) problems.push(...networkProblems(chosen, required), ...dataPath.problems);
  else {
    const remedy = 'All nodes must use IPv4, or all IPv6.';
    for (const { name, candidates } of endpoints) {
      const families = new Set(candidates.map(({ ip }) => (ip.includes(':') ? 'IPv6' : 'IPv4')));
      if (families.size === 1) problems.push(error(name, `has only ${[...families]}`, remedy));
    }
  }
  const addresses = new Map(chosen?.map(({ name, candidates }) => [name, candidates[0]?.ip ?? '']));
  return { addresses, dataPath, problems };
}

/** Listens on every machine, sends the probes, and stops listening. */
async function runProbes(
  machineOf: (name: string) => Machine,
  endpoints: readonly Endpoint[],
  probes: readonly Probe[],
): Promise<ProbeResult[]> {
  if (probes.length === 0) return [];
  const onEach = async <T>(action: (machine: Machine, endpoint: Endpoint) => Promise<T>) => {
    const reachable = endpoints.filter(({ hasSsh }) => hasSsh);
    return Promise.all(reachable.map((endpoint) => action(machineOf(endpoint.name), endpoint)));
  };
  const listeners = new Map(await onEach(listen));
  const lineOf = ({ to, protocol, source = '-', ip, port, size }: Probe, id: number) => {
    const listener = listeners.get(to);
    const isOurs = listener && (protocol === 'udp' || listener.ports.includes(`${port}`));
    return `${[id, protocol, source, ip, port, size, isOurs ? listener.token : '-'].join(' ')}\n`;
  };
  const sent = await onEach((machine, { name }) => {
    const lines = probes.map((probe, id) => (probe.from === name ? lineOf(probe, id) : ''));
    return machine.perl(SEND, { input: lines.join('') });
  });
  const failures = new Map(sent.flatMap(linesOf).map((line) => splitOnce(line, ' ')));
  const received = new Set((await onEach((machine) => machine.perl(COLLECT))).flatMap(linesOf));
  return probes.map((probe, id) => {
    const lost = probe.protocol === 'udp' && !received.has(`${id}`) ? 'no packet arrived' : '';
    return { ...probe, failure: failures.get(`${id}`)?.toLowerCase() ?? lost };
  });
}

/** The token proves that an address leads to this machine, and not to one in another private network. */
async function listen(machine: Machine, { name, isMember, tcpPorts }: Endpoint) {
  // An interrupted run may have left a listener.
  await machine.perl(COLLECT);
  const token = randomUUID();
  const args = [LISTEN, PROBE_PROCESS, token, ...(isMember ? [] : tcpPorts.map(String))];
  return [name, { token, ports: linesOf(await machine.run(WITH_SESSION_PID, { args })) }] as const;
}

function linesOf(output: string): string[] {
  return output.split('\n');
}
