import { type Endpoint, planProbes } from '../facts/probes.ts';
import type { Plan, PlanOptions, Survey } from '../plan/plan.ts';
import { error, type Problem } from '../plan/problem.ts';
import type { Machine } from '../remote/machine.ts';
import { chooseAddresses } from './addresses.ts';
import { type DataPath, planDataPath, udpPortsToProbe } from './data-path.ts';
import { networkProblems } from './diagnose.ts';
import { planEndpoints, type Selectors } from './endpoints.ts';
import { runProbes } from './run-probes.ts';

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
