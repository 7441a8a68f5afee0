// What the containers of a task need in order to share the main container's network namespace.
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { optionSettings } from '../../../common/workloads/options/labels.ts';
import { SIDECAR_LABEL, sidecarServiceName } from '../../../common/workloads/options/sidecars.ts';
import { containersIn, sidecarTaskSpec } from '../../../common/workloads/tasks/containers.ts';
import type { TemplateScope } from '../../../common/workloads/tasks/template.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec, Sidecar } from '../../../proto/gen/swarm/specs.ts';
import type { ContainerCreateBody, NetworkPrivileges } from '../../engine/types.ts';
import { createBody } from './create-body.ts';
import { hooksOf } from './hooks.ts';
import { taskName } from './task-context.ts';

const isOfNetwork = ([key]: readonly [string, string]) => /^net[./]/.test(key);

export function mainBody(
  task: Task,
  spec: ContainerSpec,
  scope: TemplateScope,
): ContainerCreateBody {
  if (task.oneOff?.joinedContainerId) return joiningBody(task, spec, scope);
  const body = createBody(task, spec, scope);
  if (!task.spec?.sidecars) return body;
  const sysctls = containersIn(task.spec).flatMap((one) => Object.entries(one.sysctls));
  const HostConfig = {
    ...body.HostConfig,
    Sysctls: { ...spec.sysctls, ...Object.fromEntries(sysctls.filter(isOfNetwork)) },
    ExtraHosts: [...(body.HostConfig?.ExtraHosts ?? []), ...ownHost(task)],
  };
  return { ...body, HostConfig };
}

export function sidecarBody(
  task: Task,
  sidecar: Sidecar,
  scope: TemplateScope,
): ContainerCreateBody {
  const spec = sidecar.container as ContainerSpec;
  const alone = {
    ...task,
    spec: sidecarTaskSpec(sidecar),
    logDriver: sidecar.logDriver ?? task.logDriver,
    endpoint: undefined,
    assignedGenericResources: [],
  };
  const body = createBody(alone, spec, scope);
  const HostConfig = {
    ...body.HostConfig,
    NetworkMode: `container:${taskName(task)}`,
    Sysctls: Object.fromEntries(Object.entries(spec.sysctls).filter((one) => !isOfNetwork(one))),
  };
  return { ...body, Labels: { ...body.Labels, [SIDECAR_LABEL]: sidecar.name }, HostConfig };
}

/** A one-off job in another task's network namespace, which has its settings already. */
function joiningBody(task: Task, spec: ContainerSpec, scope: TemplateScope): ContainerCreateBody {
  const sysctls = Object.fromEntries(
    Object.entries(spec.sysctls).filter((one) => !isOfNetwork(one)),
  );
  const body = createBody(task, { ...spec, sysctls, hosts: [], dnsConfig: undefined }, scope);
  const NetworkMode = `container:${task.oneOff?.joinedContainerId}`;
  return { ...body, HostConfig: { ...body.HostConfig, NetworkMode } };
}

/** The network driver must not undo the routes and rules that a VPN sidecar or a privileged hook sets. */
export function networkPeers({ spec }: Task): NetworkPrivileges[] {
  const containers = containersIn(spec);
  return [
    ...containers.slice(1).map((one) => ({
      CapAdd: [...one.capabilityAdd],
      CapDrop: [...one.capabilityDrop],
      Privileged: optionSettings(one).Privileged ?? false,
    })),
    ...containers
      .flatMap((one) => hooksOf(one, 'post-start'))
      .map(({ privileged = false }) => ({ Privileged: privileged })),
  ];
}

/** Sidecars often dial the main container by its Compose name, which DNS answers only for a ready task. */
function ownHost({ networks, serviceAnnotations }: Task): string[] {
  const { name = '', labels = {} } = serviceAnnotations ?? {};
  const prefix = sidecarServiceName(labels[STACK_LABEL] ?? '', '');
  if (!name.startsWith(prefix)) return [];
  const [cidr] = networks.flatMap(({ addresses, network }) =>
    network?.spec?.ingress ? [] : addresses,
  );
  return [`${name.slice(prefix.length)}:${cidr?.split('/')[0] ?? '127.0.0.1'}`];
}
