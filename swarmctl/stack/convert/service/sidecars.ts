/**
 * A sidecar is converted, built and pinned like any service, and only then folded into its main
 * service. Deployed specs are unfolded for the same reason.
 */

import type {
  Placement,
  ServiceSpec,
  Sidecar,
} from '../../../../common/api/docker/service-spec.ts';
import type { StackDependency, StackService } from '../../../../common/api/stacks/stack.ts';
import { compact } from '../../../../common/base/compact.ts';
import { append } from '../../../../common/base/group-by.ts';
import { INCLUDE_UNREADY_LABEL } from '../../../../common/workloads/labels/unready-tasks.ts';
import { withOption } from '../../../../common/workloads/options/labels.ts';
import { sidecarServiceName } from '../../../../common/workloads/options/sidecars.ts';
import { CliError } from '../../../base/cli-error.ts';
import { definedServices, dnsName, type ServiceScope } from '../scope.ts';
import { nonEmpty } from '../values.ts';
import { convertUpdates } from './orchestration.ts';
import type { SidecarGroups } from './sidecar-groups.ts';

/** Adds a spec for each sidecar, under the name that it would have as a service. */
export function unfoldSidecars(
  stack: string,
  deployed: ReadonlyMap<string, ServiceSpec>,
): Map<string, ServiceSpec> {
  const all = new Map(deployed);
  for (const spec of deployed.values()) {
    const { Placement, Sidecars = [] } = spec.TaskTemplate;
    for (const { Name: name, ContainerSpec } of Sidecars) {
      const Name = sidecarServiceName(stack, name);
      all.set(Name, { ...spec, Name, TaskTemplate: compact({ ContainerSpec, Placement }) });
    }
  }
  return all;
}

export function foldSidecars(
  services: readonly StackService[],
  groups: SidecarGroups,
): readonly StackService[] {
  if (groups.byMain.size === 0) return services;
  const byKey = new Map(services.map((service) => [service.Key, service]));
  const dependencies = foldedDependencies(services, groups);
  const convertedOf = ({ key }: ServiceScope) => byKey.get(key) as StackService;
  for (const [main, sidecars] of groups.byMain)
    byKey.set(main.key, withSidecars(main, convertedOf(main), sidecars.map(convertedOf)));
  return [...byKey.values()]
    .filter(({ Key }) => !groups.mainKeys.has(Key))
    .map((service) => compact({ ...service, DependsOn: nonEmpty(dependencies.get(service.Key)) }));
}

function withSidecars(
  scope: ServiceScope,
  main: StackService,
  sidecars: readonly StackService[],
): StackService {
  const keys = sidecars.map(({ Key }) => Key);
  const Spec = {
    ...main.Spec,
    Labels: Object.assign({}, ...[...sidecars, main].map((one) => one.Spec.Labels)),
    TaskTemplate: {
      ...main.Spec.TaskTemplate,
      Placement: sidecars.reduce(narrowed, main.Spec.TaskTemplate.Placement ?? {}),
      Sidecars: sidecars.map((one) => asSidecar(one, scope, keys)),
    },
  };
  const logins = sidecars.flatMap(({ Key, RegistryAuth }) =>
    RegistryAuth ? [[dnsName(Key), RegistryAuth]] : [],
  );
  return {
    ...main,
    // A sidecar's volumes and devices also decide whether tasks may overlap.
    Spec: { ...Spec, ...convertUpdates(scope, Spec) },
    ...(logins.length > 0 && { SidecarRegistryAuth: Object.fromEntries(logins) }),
  };
}

function asSidecar(
  { Key, Spec, DependsOn = [] }: StackService,
  main: ServiceScope,
  siblings: readonly string[],
): Sidecar {
  const { ContainerSpec, Resources, LogDriver, RestartPolicy } = Spec.TaskTemplate;
  const awaited = DependsOn.filter(({ Condition }) => Condition !== 'started').map(
    (one) => one.Key,
  );
  const mustComplete = definedServices(main.stack).some(
    ({ depends_on }) => depends_on?.[Key]?.condition === 'service_completed_successfully',
  );
  const mayComplete = (RestartPolicy?.Condition ?? 'any') !== 'any';
  const { [INCLUDE_UNREADY_LABEL]: _, ...Labels } = withOption(
    ContainerSpec?.Labels ?? {},
    'domainname',
    [],
  );
  return compact({
    Name: dnsName(Key),
    // Network settings can only repeat those of the main service.
    ContainerSpec:
      ContainerSpec &&
      compact({
        ...ContainerSpec,
        Labels,
        Hostname: undefined,
        Hosts: undefined,
        DNSConfig: undefined,
      }),
    Resources,
    LogDriver,
    Completion: mustComplete ? 'required' : mayComplete ? 'allowed' : undefined,
    AwaitsMain: awaited.includes(main.key) || undefined,
    Awaits: nonEmpty(awaited.filter((key) => siblings.includes(key)).map(dnsName)),
  });
}

/** The nodes that also suit the sidecar. */
function narrowed(placement: Placement, { Key, Spec }: StackService): Placement {
  const { Constraints = [], Platforms: own = [] } = Spec.TaskTemplate.Placement ?? {};
  const { Platforms: others = [] } = placement;
  const common = others.filter(({ OS, Architecture }) =>
    own.some(
      (one) =>
        one.OS === OS && (!Architecture || !one.Architecture || one.Architecture === Architecture),
    ),
  );
  const hasBoth = own.length > 0 && others.length > 0;
  if (hasBoth && common.length === 0)
    throw new CliError(
      `sidecar ${Key} has no platform in common with the other containers of its task: use images for one platform`,
    );
  return compact({
    ...placement,
    Constraints: nonEmpty([...new Set([...(placement.Constraints ?? []), ...Constraints])]),
    Platforms: nonEmpty(hasBoth ? common : [...others, ...own]),
  });
}

/** By main service. A dependency of a sidecar, or on one, applies to its whole task. */
function foldedDependencies(
  services: readonly StackService[],
  { byMain, mainKeys }: SidecarGroups,
): Map<string, StackDependency[]> {
  const folded = new Map<string, StackDependency[]>();
  const reaches = (from: string, to: string) => {
    const seen = new Set([from]);
    for (const key of seen) for (const { Key } of folded.get(key) ?? []) seen.add(Key);
    return seen.has(to);
  };
  const scopes = new Map([...byMain.values()].flat().map((scope) => [scope.key, scope]));
  // Only the dependencies of sidecars can close a cycle, so they come last, the weakest at the end.
  const rank = (key: string, { Condition }: StackDependency) =>
    scopes.has(key) ? 1 + Number(Condition === 'started') : 0;
  const edges = services
    .flatMap(({ Key, DependsOn = [] }) => DependsOn.map((dependency) => [Key, dependency] as const))
    .sort((a, b) => rank(...a) - rank(...b));
  for (const [key, dependency] of edges) {
    const [from, to] = [mainKeys.get(key) ?? key, mainKeys.get(dependency.Key) ?? dependency.Key];
    if (from === to) continue;
    const report = scopes.get(key)?.report.at('depends_on', dependency.Key);
    if (report && reaches(to, from)) {
      const problem = `this sidecar starts with ${from}, which ${dependency.Key} waits for`;
      if (dependency.Condition === 'started') report.warn(`ignored: ${problem}`);
      else report.refuse(`${problem}: remove one of the dependencies`);
      continue;
    }
    // A task is ready only once such a sidecar has completed.
    const isOfSidecar = to !== dependency.Key && dependency.Condition === 'completed';
    append(folded, from, {
      ...dependency,
      Key: to,
      ...(isOfSidecar && { Condition: 'healthy' as const }),
    });
  }
  return folded;
}
