import type {
  GenericResource,
  ResourceRequirements,
  ServiceSpec,
} from '../../../../common/api/docker/service-spec.ts';
import {
  STACK_IMAGE_LABEL,
  type StackDependency,
  type StackService,
} from '../../../../common/api/stacks/stack.ts';
import { compact } from '../../../../common/base/compact.ts';
import { hasSchedule } from '../../../../common/formats/cron/labels.ts';
import { withMigratedIdentity } from '../../../../common/stacks/migrated-identity.ts';
import { withMigratedPlacement } from '../../../../common/stacks/migrated-placement.ts';
import {
  literalLabels,
  ON_CONTAINER,
  ON_SERVICE,
  onMount,
} from '../../../../common/workloads/labels/extension-labels.ts';
import {
  checkRebalanceLabel,
  REBALANCE_LABEL,
} from '../../../../common/workloads/labels/rebalance-label.ts';
import { INCLUDE_UNREADY_LABEL } from '../../../../common/workloads/labels/unready-tasks.ts';
import { withOption } from '../../../../common/workloads/options/labels.ts';
import type { ServiceOptionName } from '../../../../common/workloads/options/table.ts';
import type { Mapping } from '../../../compose/project.ts';
import { booleanOption, cronLabels, EXTENSION, optionsOf } from '../extensions.ts';
import { normalizedImage, writtenImage } from '../images.ts';
import type { Mounts } from '../mounts/mounts.ts';
import type { Networks } from '../networks.ts';
import { type ServiceScope, stackLabels } from '../scope.ts';
import { nonEmpty, sortedBy } from '../values.ts';
import { convertContainer, convertPreStart } from './container.ts';
import { keepEquivalents } from './equivalents.ts';
import { convertMode, convertPlacement, convertRestart, convertUpdates } from './orchestration.ts';
import { convertEndpoint } from './ports.ts';
import { routeLabels } from './routes.ts';
import { servicePolicyLabels } from './service-policies.ts';

/** The parts of a conversion that depend on other services. */
export interface Shared {
  readonly mounts: Mounts;
  readonly networks: Networks;
  /** Services that others wait for with `service_completed_successfully`. */
  readonly awaited: ReadonlySet<string>;
}

const CONDITIONS = {
  service_started: 'started',
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
} as const;

export function convertService(
  scope: ServiceScope,
  { mounts, networks, awaited }: Shared,
): StackService {
  const { stack, key, name, service, report } = scope;
  const image = writtenImage(scope);
  const { serviceLabels, containerLabels } = extensionLabels(scope);
  const Labels = stackLabels(stack, {
    ...networks.primaryLabel(scope),
    ...service.deploy?.labels,
    ...serviceLabels,
    ...routeLabels(scope),
    ...servicePolicyLabels(scope),
    [STACK_IMAGE_LABEL]: image,
  });
  const isAwaited = awaited.has(key);
  const Mode = convertMode(scope, isAwaited || hasSchedule(Labels));
  report
    .at(EXTENSION, 'rebalance')
    .attempt(() => checkRebalanceLabel(Labels[REBALANCE_LABEL], Boolean(Mode.Replicated)));
  const container = convertContainer(scope, normalizedImage(image, report), containerLabels);
  const { logging } = service;
  const written: ServiceSpec = {
    Name: name,
    Labels,
    Mode,
    TaskTemplate: compact({
      ContainerSpec: compact({ ...container, ...mounts.of(scope) }),
      Resources: convertResources(scope),
      RestartPolicy: convertRestart(scope, isAwaited),
      Placement: convertPlacement(scope),
      Networks: networks.attach(scope),
      LogDriver: logging && compact({ Name: logging.driver, Options: nonEmpty(logging.options) }),
    }),
    EndpointSpec: convertEndpoint(scope),
  };
  const spec = withMigratedPlacement(
    withMigratedIdentity(written, stack.migration),
    stack.migration,
  );
  return compact({
    Key: key,
    Spec: keepEquivalents({ ...spec, ...convertUpdates(scope, spec) }, scope.deployed),
    DependsOn: nonEmpty(dependencies(scope)),
    PreStart: nonEmpty(convertPreStart(scope, container)),
    LiteralLabels: nonEmpty(literalLabelsOf(scope)),
  });
}

function literalLabelsOf({ stack, service }: ServiceScope): string[] {
  return literalLabels([
    [ON_SERVICE, service.deploy?.labels],
    [ON_CONTAINER, service.labels],
    ...(service.volumes ?? []).map(
      ({ source = '', target = '' }) =>
        [onMount(target), stack.project.volumes?.[source]?.labels] as const,
    ),
  ]);
}

function extensionLabels({ service, report }: ServiceScope): {
  serviceLabels: Mapping;
  containerLabels: Mapping;
} {
  const options = optionsOf('services.*', service, report);
  const at = report.at(EXTENSION);
  const rebalance = at.at('rebalance').oneOf(options.rebalance, ['auto', 'manual']);
  const includesUnready = booleanOption(options.dns_include_unready, at.at('dns_include_unready'));
  const option = (key: keyof typeof options, name: ServiceOptionName) =>
    at
      .at(key)
      .attempt(() => withOption({}, name, options[key] === undefined ? [] : [`${options[key]}`]));
  return {
    serviceLabels: {
      ...cronLabels(options.cron, at.at('cron')),
      ...(rebalance && { [REBALANCE_LABEL]: rebalance }),
    },
    containerLabels: {
      ...(includesUnready && { [INCLUDE_UNREADY_LABEL]: 'true' }),
      ...option('api_socket', 'api-socket'),
      ...option('post_start_timeout', 'post-start-timeout'),
    },
  };
}

/** A dependency that is missing from the project is optional, or was not selected. */
function dependencies({ stack, service }: ServiceScope): StackDependency[] {
  const list = Object.entries(service.depends_on ?? {})
    .filter(([key]) => Object.hasOwn(stack.project.services, key))
    .map(([Key, { condition, required, restart }]) =>
      compact({
        Key,
        Condition: CONDITIONS[condition],
        Optional: !required || undefined,
        Restart: restart || undefined,
      }),
    );
  return sortedBy(list, ({ Key }) => Key);
}

function convertResources(scope: ServiceScope): ResourceRequirements {
  const { service } = scope;
  const { limits, reservations } = service.deploy?.resources ?? {};
  const Limits = compact({
    NanoCPUs: nanoCpus(limits?.cpus || service.cpus),
    MemoryBytes: positive(limits?.memory || service.mem_limit),
    Pids: positive(limits?.pids || service.pids_limit),
  });
  const generic = (reservations?.generic_resources ?? []).map(({ discrete_resource_spec: spec }) =>
    discrete(spec?.kind ?? '', spec?.value ?? 0),
  );
  const Reservations = compact({
    NanoCPUs: nanoCpus(reservations?.cpus),
    MemoryBytes: positive(reservations?.memory || service.mem_reservation),
    GenericResources: nonEmpty(generic),
  });
  // `docker stack deploy` sends an empty object for an empty section.
  return compact({
    Limits: limits ? Limits : nonEmpty(Limits),
    Reservations: reservations ? Reservations : nonEmpty(Reservations),
    SwapBytes: swapBytes(scope, Limits.MemoryBytes),
    MemorySwappiness: service.mem_swappiness,
  });
}

/** `memswap_limit` counts memory and swap together. */
function swapBytes(
  { service, report }: ServiceScope,
  memory: number | undefined,
): number | undefined {
  const total = service.memswap_limit;
  if (!total) return undefined;
  if (total < 0) return -1;
  if (memory && total >= memory) return total - memory;
  return report
    .at('memswap_limit')
    .refuse('includes the memory, so it requires a memory limit that is not larger');
}

function discrete(Kind: string, Value: number): GenericResource {
  return { DiscreteResourceSpec: { Kind, Value } };
}

function nanoCpus(cpus = 0): number | undefined {
  return positive(Math.round(cpus * 1e9));
}

function positive(value = 0): number | undefined {
  return value > 0 ? value : undefined;
}
