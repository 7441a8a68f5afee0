import { errorMessage } from '../../../common/base/errors.ts';
import { closeSharedConnection } from '../../client/ssh/multiplex.ts';
import { confirm } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import type { ServerPackage } from '../release/server-package.ts';
import { serverPackage } from '../release/server-package.ts';
import { applyPlan } from './apply.ts';
import type { ManagerApi } from './cluster-reader.ts';
import type { Facts } from './facts/facts.ts';
import type { Inventory } from './inventory.ts';
import { keptVolumeWarnings, readContents } from './maintenance/contents.ts';
import { checkNetwork } from './network/check.ts';
import { type DataPath, describeDataPath } from './network/data-path.ts';
import type { Selectors } from './network/endpoints.ts';
import { isMember } from './plan/membership.ts';
import { type Plan, type PlanOptions, planCluster, type Survey } from './plan/plan.ts';
import { error } from './plan/problem.ts';
import { Progress } from './progress.ts';
import { planTable, reportProblems } from './report.ts';
import type { Surveyor } from './surveyor.ts';

export interface ProvisionOptions extends PlanOptions {
  readonly selectors: Selectors;
  readonly release?: string;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

interface Preflight {
  readonly plan: Plan;
  readonly addresses: ReadonlyMap<string, string>;
  readonly dataPath: DataPath;
}

/** Runs every check, and adds the problems to the surveyor's. */
export async function preflight(
  surveyor: Surveyor,
  survey: Survey,
  options: ProvisionOptions,
): Promise<Preflight> {
  const plan = planCluster(survey, options);
  const network = await checkNetwork(surveyor.machineOf, survey, plan, options);
  surveyor.problems.push(...plan.problems, ...network.problems);
  for (const { name } of survey.machines.filter((facts) => facts.info && !isMember(facts))) {
    const { volumes } = await readContents(surveyor.machineOf(name));
    surveyor.problems.push(...keptVolumeWarnings(name, volumes));
  }
  return { plan, addresses: network.addresses, dataPath: network.dataPath };
}

/** Checks, shows the plan, asks, and applies it. Returns the machines' nodes, unless it is a dry run. */
export async function provision(
  context: Context,
  surveyor: Surveyor,
  target: Survey & { readonly manager: ManagerApi; readonly summary: string },
  options: ProvisionOptions,
): Promise<Inventory | undefined> {
  const { plan, addresses, dataPath } = await preflight(surveyor, target, options);
  const installing = plan.nodes
    .filter(({ steps }) => steps.includes('install'))
    .map(({ facts }) => facts);
  const packages = await fetchPackages(context, surveyor, installing, options.release);
  reportProblems(context, surveyor.problems);
  const hasSteps = plan.nodes.some(({ steps }) => steps.length > 0);
  print(context, planTable(plan, addresses));
  for (const line of describeDataPath(dataPath)) print(context, line);
  print(context, hasSteps ? target.summary : 'All machines are members already: nothing to do.');
  if (options.dryRun) {
    print(context, 'Dry run: nothing was changed.');
    return undefined;
  }
  const question = dataPath.isExposed
    ? 'Continue without encryption between the nodes?'
    : undefined;
  if (hasSteps && context.input.isTTY) await confirm(context, options, question);
  print(context, '');
  const { machineOf } = surveyor;
  const ids = await applyPlan({
    plan,
    addresses,
    packages,
    machineOf,
    manager: target.manager,
    isEncrypted: dataPath.isEncrypted,
    addressPool: options.defaultAddrPool ?? [],
    progress: new Progress(
      context,
      target.machines.map(({ name }) => name),
    ),
  });
  // A shared connection keeps the groups of its login, which may be that of an interrupted run.
  for (const { facts, role } of plan.nodes) {
    if (role !== 'manager' || facts.user === 'root') continue;
    await closeSharedConnection(machineOf(facts.name).destination);
  }
  return new Map([...ids].map(([name, id]) => [id, machineOf(name).destination]));
}

export async function fetchPackages(
  { env }: Context,
  { problems }: Surveyor,
  installing: readonly Facts[],
  source: string | undefined,
): Promise<Map<string, ServerPackage>> {
  const packages = new Map<string, ServerPackage>();
  for (const architecture of ['amd64', 'arm64'] as const) {
    if (!installing.some((facts) => facts.architecture === architecture)) continue;
    try {
      packages.set(architecture, await serverPackage({ source, architecture, env }));
    } catch (failure) {
      problems.push(error('', errorMessage(failure)));
    }
  }
  return packages;
}
