// A service of a revision, and its sidecars, as entries of `services`.

import type {
  ContainerSpec,
  EndpointPort,
  Sidecar,
  TaskTemplate,
} from '../../common/api/docker/service-spec.ts';
import { type RevisionService, STACK_IMAGE_LABEL } from '../../common/api/stacks/stack.ts';
import { ROUTES_LABEL, splitRoutes } from '../../common/edge/routes/route.ts';
import { CRON_LABEL_PREFIX, CRON_LABELS } from '../../common/formats/cron/labels.ts';
import { AUTOSCALE_LABEL, CANARY_LABEL } from '../../common/workloads/policies/labels.ts';
import { containerOf, environmentOf } from './container.ts';
import type { Declarations } from './declarations.ts';
import { deployOf, resourcesOf } from './deploy.ts';
import { mountsOf } from './mounts.ts';
import { type Labels, type Mapping, pruned, size, userLabels } from './values.ts';

type Entry = readonly [key: string, service: Mapping];

const CONDITIONS = {
  started: 'service_started',
  healthy: 'service_healthy',
  completed: 'service_completed_successfully',
} as const;
const OWN_KEYS = [ROUTES_LABEL, CANARY_LABEL, AUTOSCALE_LABEL, ...Object.values(CRON_LABELS)];

/** `ownNetworks` are the names of those that the stack creates. */
export function servicesOf(
  { Key, Spec, DependsOn = [], PreStart = [] }: RevisionService,
  declared: Declarations,
  ownNetworks: readonly string[],
): Entry[] {
  const { TaskTemplate: task, Labels = {}, EndpointSpec } = Spec;
  const { Sidecars = [] } = task;
  const dependencies = [
    ...DependsOn,
    ...Sidecars.filter(({ Completion }) => Completion === 'required').map(({ Name }) => ({
      Key: Name,
      Condition: 'completed' as const,
      Optional: false,
      Restart: false,
    })),
  ];
  const main = {
    ...taskContainerOf(task, declared),
    // The stored image has the digest that the deploy resolved.
    image: Labels[STACK_IMAGE_LABEL] ?? task.ContainerSpec?.Image,
    platform: platformOf(task),
    ports: EndpointSpec?.Ports?.flatMap(portsOf),
    ...networksOf(Key, task, declared, ownNetworks),
    depends_on: Object.fromEntries(
      dependencies.map(({ Key, Condition, Optional, Restart }) => [
        Key,
        {
          condition: CONDITIONS[Condition],
          required: Optional ? false : undefined,
          restart: Restart || undefined,
        },
      ]),
    ),
    pre_start: PreStart.map((step) => stepOf(step, task.ContainerSpec)),
    deploy: { ...deployOf(Spec), labels: userLabels(Labels, OWN_KEYS) },
    ...extensionsOf(Labels),
  };
  return [[Key, main], ...Sidecars.map((sidecar) => sidecarOf(sidecar, Key, declared))];
}

function taskContainerOf(
  {
    ContainerSpec,
    LogDriver,
    Resources,
  }: Pick<Sidecar, 'ContainerSpec' | 'LogDriver' | 'Resources'>,
  declared: Declarations,
): Mapping {
  const { SwapBytes: swap, Limits, MemorySwappiness } = Resources ?? {};
  return {
    ...(ContainerSpec && { ...containerOf(ContainerSpec), ...mountsOf(ContainerSpec, declared) }),
    logging: { driver: LogDriver?.Name || undefined, options: LogDriver?.Options },
    memswap_limit: swap === undefined || swap < 0 ? swap : size(swap + (Limits?.MemoryBytes ?? 0)),
    mem_swappiness: MemorySwappiness,
  };
}

function sidecarOf(sidecar: Sidecar, main: string, declared: Declarations): Entry {
  const { Name, Completion, AwaitsMain, Awaits = [], Resources } = sidecar;
  const awaited = [...(AwaitsMain ? [main] : []), ...Awaits];
  return [
    Name,
    {
      ...taskContainerOf(sidecar, declared),
      network_mode: `service:${main}`,
      restart: Completion === 'allowed' ? 'on-failure' : undefined,
      depends_on: Object.fromEntries(
        awaited.map((key) => [key, { condition: CONDITIONS.healthy }]),
      ),
      deploy: { resources: resourcesOf(Resources) },
    },
  ];
}

/** A list of several is the image's own, and restricts nothing. */
function platformOf({ Placement }: TaskTemplate): string | undefined {
  const [only, other] = Placement?.Platforms ?? [];
  return only && !other ? [only.OS, only.Architecture].filter(Boolean).join('/') : undefined;
}

/** Without what the step inherits from its service. */
function stepOf(step: ContainerSpec, service: ContainerSpec | undefined): Mapping {
  const own = (field: 'User' | 'Dir') =>
    step[field] === service?.[field] ? undefined : step[field];
  return {
    image: step.Image || undefined,
    command: step.Args,
    user: own('User'),
    working_dir: own('Dir'),
    privileged: step.Labels?.['swarm.container.privileged'] ? true : undefined,
    environment: environmentOf(step.Env?.filter((entry) => !service?.Env?.includes(entry))),
  };
}

/** Compose has one entry for each address of a port. */
function portsOf(port: EndpointPort): (string | Mapping)[] {
  const { TargetPort, PublishedPort, Protocol, HostAddresses = [] } = port;
  const isAddress = (text: string) => /:|^[\d.]+$/.test(text);
  const addresses = HostAddresses.filter(isAddress);
  return (addresses.length > 0 ? addresses : [undefined]).map((host_ip) => {
    const options = pruned({
      name: port.Name || undefined,
      host_ip,
      mode: port.PublishMode === 'host' ? 'host' : undefined,
      'x-swarm': {
        prefer: port.PreferLocal ? 'local' : undefined,
        proxy_protocol: port.ProxyProtocol ? `v${port.ProxyProtocol}` : undefined,
        allow: port.Allow,
        interfaces: HostAddresses.filter((text) => !isAddress(text)),
      },
    });
    const protocol = Protocol === 'tcp' ? undefined : Protocol;
    if (Object.keys(options).length > 0)
      return { target: TargetPort, published: PublishedPort || undefined, protocol, ...options };
    return `${PublishedPort ? `${PublishedPort}:` : ''}${TargetPort}${protocol ? `/${protocol}` : ''}`;
  });
}

function networksOf(
  key: string,
  { Networks = [] }: TaskTemplate,
  declared: Declarations,
  ownNetworks: readonly string[],
): Mapping {
  const predefined = Networks.find(({ Target }) => Target === 'host' || Target === 'bridge');
  if (predefined || Networks.length === 0) return { network_mode: predefined?.Target ?? 'none' };
  const attachments = Networks.map(({ Target, Aliases = [], DriverOpts }) => {
    const name = declared.add(
      'networks',
      Target,
      ownNetworks.includes(Target) ? {} : { external: true },
    );
    const aliases = Aliases.filter((alias) => alias !== key);
    const settings = pruned({ aliases, driver_opts: DriverOpts });
    return [name, Object.keys(settings).length > 0 ? settings : null] as const;
  });
  if (attachments.some(([, settings]) => settings))
    return { networks: Object.fromEntries(attachments) };
  const names = attachments.map(([name]) => name);
  return { networks: names.join() === 'default' ? undefined : names };
}

function extensionsOf(labels: Labels): Mapping {
  const cron = Object.values(CRON_LABELS).map((label) => [
    label.slice(CRON_LABEL_PREFIX.length).replace('-', '_'),
    labels[label],
  ]);
  return {
    'x-routes': splitRoutes(labels[ROUTES_LABEL] ?? ''),
    'x-canary': labels[CANARY_LABEL],
    'x-autoscale': labels[AUTOSCALE_LABEL],
    'x-swarm': { cron: Object.fromEntries(cron) },
  };
}
