import type { Plan, Survey } from '../plan/plan.ts';
import { error, type Problem } from '../plan/problem.ts';
import type { Machine } from '../remote/machine.ts';
import { chooseAddresses } from './addresses.ts';
import { networkProblems } from './diagnose.ts';
import { planEndpoints, type Selectors } from './endpoints.ts';
import { type Endpoint, planProbes } from './probes.ts';
import { runProbes } from './run-probes.ts';

/** Finds the address that each machine should advertise, and tests the paths between those. */
export async function checkNetwork(
  machineOf: (name: string) => Machine,
  survey: Survey,
  plan: Plan,
  selectors: Selectors,
): Promise<{ addresses: ReadonlyMap<string, string>; problems: Problem[] }> {
  const { endpoints, problems } = planEndpoints(survey, plan, selectors);
  const listed = new Set(survey.machines.map(({ name }) => name));
  const probe = (among: readonly Endpoint[]) => {
    // A fault between two other members must not prevent adding a node.
    const probes = planProbes(among, plan.dataPathPort).filter(
      ({ from, to }) => listed.has(from) || listed.has(to),
    );
    return runProbes(machineOf, among, probes);
  };
  const hasChoice = endpoints.some(({ candidates }) => candidates.length > 1);
  const chosen = chooseAddresses(endpoints, hasChoice ? await probe(endpoints) : []);
  if (chosen) problems.push(...networkProblems(chosen, await probe(chosen), plan.dataPathPort));
  else {
    const remedy = 'All nodes must use IPv4, or all IPv6.';
    for (const { name, candidates } of endpoints) {
      const families = new Set(candidates.map(({ ip }) => (ip.includes(':') ? 'IPv6' : 'IPv4')));
      if (families.size === 1) problems.push(error(name, `has only ${[...families]}`, remedy));
    }
  }
  const addresses = new Map(chosen?.map(({ name, candidates }) => [name, candidates[0]?.ip ?? '']));
  return { addresses, problems };
}
