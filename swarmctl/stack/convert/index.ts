/** Converts a resolved Compose project into the spec of a stack. */

import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { LoadedProject, Project } from '../../compose/project.ts';
import { convertBuild } from './builds.ts';
import { checkKeys, checkTopLevelKeys } from './check-keys.ts';
import { addDeclaredFiles } from './files.ts';
import { withMigratedBinds } from './migrated/binds.ts';
import { withDeployedPaths } from './migrated/deployed-paths.ts';
import { Mounts } from './mounts/mounts.ts';
import { Networks } from './networks.ts';
import { Report } from './report.ts';
import { definedServices, type ServiceScope, type StackScope, serviceScope } from './scope.ts';
import { warnOfAddressSettings } from './service/address-settings.ts';
import { warnOfHealthCycles } from './service/health-cycles.ts';
import { convertService } from './service/service.ts';
import { groupSidecars } from './service/sidecar-groups.ts';
import { foldSidecars } from './service/sidecars.ts';
import { warnOfTaskUpstreams } from './service/task-upstreams.ts';
import type { Conversion, ConvertOptions } from './types.ts';
import { sortedBy } from './values.ts';

export { diskFiles } from '../../base/disk-files.ts';
export type * from './types.ts';

/** The stack is named after the project. Throws one CliError with everything that is refused. */
export function convertProject(loaded: LoadedProject, options: ConvertOptions): Conversion {
  const { project } = loaded;
  const report = new Report((path) => loaded.locate(path));
  const written: StackScope = {
    ...options,
    loaded,
    project,
    report,
    secrets: new Map(),
    configs: new Map(),
    deferred: new Set(),
  };
  const stack = withDeployedPaths(withMigratedBinds(written));
  checkKeys(options.skipsBuilds ? withoutBuilds(project) : project, report);
  checkTopLevelKeys(stack);
  addDeclaredFiles(stack, 'secrets');
  addDeclaredFiles(stack, 'configs');
  const scopes = sortedBy(Object.entries(stack.project.services), ([key]) => key).map(
    ([key, service]) => serviceScope(stack, key, service),
  );
  checkNames(scopes);
  warnOfHealthCycles(scopes);
  scopes.forEach(warnOfAddressSettings);
  const shared = {
    mounts: new Mounts(stack),
    networks: new Networks(stack),
    awaited: awaitedServices(stack),
  };
  const spec = {
    Services: scopes.map((scope) => convertService(scope, shared)),
    Networks: shared.networks.used,
    Secrets: sortedBy([...stack.secrets.values()], ({ Name }) => Name),
    Configs: sortedBy([...stack.configs.values()], ({ Name }) => Name),
  };
  warnOfTaskUpstreams(stack, scopes);
  const builds = scopes.flatMap((scope) =>
    scope.service.build && !options.skipsBuilds ? [convertBuild(scope, scope.service.build)] : [],
  );
  const sidecars = groupSidecars(stack, scopes);
  const fold: Conversion['fold'] = (services) => foldSidecars(services, sidecars);
  // For its warnings and refusals: the result that counts needs pinned images.
  fold(spec.Services);
  return {
    spec,
    builds,
    fold,
    mainKeys: sidecars.mainKeys,
    deferred: stack.deferred,
    warnings: report.finish(),
  };
}

function withoutBuilds(project: Project): Project {
  const services = Object.entries(project.services).map(([key, { build: _build, ...service }]) => [
    key,
    service,
  ]);
  return { ...project, services: Object.fromEntries(services) };
}

function checkNames(scopes: readonly ServiceScope[]): void {
  const keys = new Map<string, string>();
  for (const { key, name, report } of scopes) {
    report.attempt(() => checkLimit(CLUSTER_LIMITS.dnsName, name, name.length));
    if (keys.has(name)) report.refuse(`${keys.get(name)} has the same name in the swarm, ${name}`);
    keys.set(name, key);
  }
}

function awaitedServices(stack: StackScope): Set<string> {
  const keys = definedServices(stack)
    .flatMap(({ depends_on }) => Object.entries(depends_on ?? {}))
    .filter(([, { condition }]) => condition === 'service_completed_successfully')
    .map(([key]) => key);
  return new Set(keys);
}
