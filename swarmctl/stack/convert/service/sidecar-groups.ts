/** Groups the services that share a network namespace, and refuses what one task cannot honour. */
import { isDeepStrictEqual } from 'node:util';
import { append } from '../../../../common/base/group-by.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { joinedService } from '../../../compose/load/select.ts';
import { ROUTES_KEY } from '../../../compose/routes.ts';
import { SERVICE_POLICY_KEYS } from '../../../compose/service-policies.ts';
import { EXTENSION } from '../extensions.ts';
import { type ServiceScope, type StackScope, serviceScope } from '../scope.ts';

export interface SidecarGroups {
  /** The sidecars of each main service, in start order. */
  readonly byMain: ReadonlyMap<ServiceScope, readonly ServiceScope[]>;
  /** The key of each sidecar's main service. */
  readonly mainKeys: ReadonlyMap<string, string>;
}

/** A sidecar may repeat these, as from a YAML anchor, but not differ from its main service. */
const OF_TASK = [
  ...[
    'hostname',
    'domainname',
    'dns',
    'dns_search',
    'dns_opt',
    'extra_hosts',
    'ports',
    ROUTES_KEY,
    ...SERVICE_POLICY_KEYS,
  ].map((key) => [key]),
  ...['endpoint_mode', 'update_config', 'rollback_config'].map((key) => ['deploy', key]),
  ...['preferences', 'max_replicas_per_node'].map((key) => ['deploy', 'placement', key]),
  ...['cron', 'rebalance', 'dns_include_unready'].map((key) => [EXTENSION, key]),
];

export function groupSidecars(stack: StackScope, scopes: readonly ServiceScope[]): SidecarGroups {
  const byKey = new Map(scopes.map((scope) => [scope.key, scope]));
  const byMain = new Map<ServiceScope, ServiceScope[]>();
  const mainKeys = new Map<string, string>();
  for (const scope of scopes) {
    const main = mainOf(scope, byKey);
    if (!main || main === scope) continue;
    checkSidecar(scope, main);
    append(byMain, main, scope);
    mainKeys.set(scope.key, main.key);
  }
  for (const [main, sidecars] of byMain) {
    main.report.attempt(() => {
      checkLimit(CLUSTER_LIMITS.sidecars, 'sidecars', sidecars.length);
      byMain.set(main, inStartOrder(sidecars));
    });
  }
  for (const [key, service] of Object.entries(stack.loaded.disabledServices)) {
    const { deployed, report } = serviceScope(stack, key, service);
    if (deployed && byKey.has(joinedService(service) ?? ''))
      report.at('profiles').warn('a deploy without its profile removes this sidecar');
  }
  return { byMain, mainKeys };
}

/** Follows a chain to its end. The loader has refused cycles. */
function mainOf(
  scope: ServiceScope,
  byKey: ReadonlyMap<string, ServiceScope>,
): ServiceScope | undefined {
  let main = scope;
  for (
    let key = joinedService(main.service);
    key !== undefined;
    key = joinedService(main.service)
  ) {
    const next = byKey.get(key);
    if (!next)
      return main.report
        .at('network_mode')
        .refuse(`service ${key} is disabled: enable its profile`);
    main = next;
  }
  return main;
}

function checkSidecar(sidecar: ServiceScope, main: ServiceScope): void {
  const { service, report } = sidecar;
  const refuse = (...path: string[]) =>
    report
      .at(...path)
      .refuse(`a sidecar shares the tasks and the network of ${main.key}: set this on ${main.key}`);
  const labels = Object.keys(service.deploy?.labels ?? {})
    .filter((key) => key.startsWith('swarm.') || main.service.deploy?.labels?.[key] !== undefined)
    .map((key) => ['deploy', 'labels', key]);
  for (const path of [...OF_TASK, ...labels]) {
    const own = valueAt(sidecar, path);
    if (own && !isDeepStrictEqual(own, []) && !isDeepStrictEqual(own, valueAt(main, path)))
      refuse(...path);
  }
  const replicasOf = (one: ServiceScope) => one.service.deploy?.replicas ?? one.service.scale;
  if (![undefined, replicasOf(main) ?? 1].includes(replicasOf(sidecar)))
    refuse(...(service.scale === undefined ? ['deploy', 'replicas'] : ['scale']));
  const { mode, resources } = service.deploy ?? {};
  if (mode && mode !== (main.service.deploy?.mode || 'replicated')) refuse('deploy', 'mode');
  if (resources?.reservations?.generic_resources?.length)
    report
      .at('deploy', 'resources', 'reservations', 'generic_resources')
      .refuse('a sidecar cannot reserve these: use `devices` or `gpus`');
  if (service.pre_start?.length) refuse('pre_start');
  for (const key of ['delay', 'max_attempts', 'window']) {
    const path = ['deploy', 'restart_policy', key];
    if (![undefined, valueAt(main, path)].includes(valueAt(sidecar, path)))
      report.at(...path).warn(`ignored: a sidecar restarts with ${main.key}`);
  }
  if (service.depends_on?.[main.key]?.condition === 'service_completed_successfully')
    report.at('depends_on', main.key).refuse(`a sidecar cannot start after ${main.key} has exited`);
}

function valueAt({ service }: ServiceScope, path: readonly string[]): unknown {
  return path.reduce<unknown>(
    (value, key) => (value as Record<string, unknown> | undefined)?.[key],
    service,
  );
}

/** Those that wait for no health check go first: a check may need them. */
function inStartOrder(sidecars: readonly ServiceScope[]): ServiceScope[] {
  const dependencies = ({ service }: ServiceScope) => Object.entries(service.depends_on ?? {});
  const inTask = new Set(sidecars.flatMap(({ key, service }) => [key, joinedService(service)]));
  const waits = (scope: ServiceScope) =>
    dependencies(scope).some(
      ([key, { condition }]) => inTask.has(key) && condition !== 'service_started',
    );
  const pending = new Map(sidecars.map((scope) => [scope.key, scope]));
  return sidecars.map(() => {
    const free = [...pending.values()].filter((one) =>
      dependencies(one).every(([key]) => !pending.has(key)),
    );
    const next = (free.find((one) => !waits(one)) ?? free[0]) as ServiceScope;
    pending.delete(next.key);
    return next;
  });
}
