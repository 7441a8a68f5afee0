// Derives a one-off job from its service: the same container and data, and nothing that attracts traffic.

import { ONE_OFF_LABEL } from '../../../common/api/stacks/commands.ts';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { failedPrecondition } from '../../../common/base/errors.ts';
import { VOLUME_POLICY_LABEL } from '../../../common/data/volume-policy.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import type { CreateOneOffRequest } from '../../../proto/gen/swarm/control.ts';
import { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  RestartPolicy_RestartCondition as Condition,
  type ContainerSpec,
  HealthConfig,
  EndpointSpec_ResolutionMode as ResolutionMode,
  ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { containerNamed } from '../../model/specs/sidecars.ts';
import { nameOf, networksOf } from '../../model/specs/specs.ts';
import { withoutProtection } from '../../model/volumes/copies/declared-policies.ts';
import { hasOneSlot, servicePolicy } from '../../model/volumes/local-volumes.ts';
import { withServiceName } from '../../model/volumes/named-mounts.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { Replica } from './replica.ts';

const NAME_ID_LENGTH = 8;
/** Hooks belong to the server that the job does not start. */
const HOOK = /(^|\.)(post-start|pre-stop)$/;
const OWN_IDENTITY = /\{\{[^}]*\.Service\b/;

export function oneOffJob(
  service: Service,
  request: CreateOneOffRequest,
  replica: Replica,
  id: string,
): Service {
  const { owner, pinsByDefault, volumeDefaults } = service;
  const name = nameOf(service.spec);
  const { isDetached, removesOnExit, sidecar } = request;
  const rules = volumeDefaults?.mounts.map((one) => ({
    ...one,
    source: withServiceName(one.source, name),
  }));
  return Service.fromPartial({
    id,
    spec: jobSpec(service, request, replica, id),
    specVersion: { index: 0 },
    jobStatus: { jobIteration: { index: 0 } },
    stackStamp: { preStartOf: name },
    oneOff: { isDetached, removesOnExit, sidecar, hasOneSlot: hasOneSlot(service) },
    owner,
    pinsByDefault,
    volumeDefaults: volumeDefaults && { ...volumeDefaults, mounts: rules ?? [] },
  });
}

/** The service's container with the request's overrides. */
export function oneOffContainer({ spec }: Service, request: CreateOneOffRequest): ContainerSpec {
  const main = containerNamed(spec && withoutProtection(spec), request.sidecar);
  if (!main) throw failedPrecondition(`service ${nameOf(spec)} has no such container`);
  const { entrypoint, args, env, tty, openStdin } = request;
  const variables = [
    ...main.env.map((one) => withServiceName(one, nameOf(spec))),
    ...env.map(literal),
  ];
  const labels = Object.entries(main.labels).filter(([key]) => !HOOK.test(key));
  return {
    ...main,
    command: entrypoint.length > 0 ? entrypoint : main.command,
    args: entrypoint.length + args.length > 0 ? args : main.args,
    env: [...new Map(variables.map((entry) => [entry.split('=', 1)[0], entry])).values()],
    labels: { ...Object.fromEntries(labels), ...request.labels },
    enabledOptions: main.enabledOptions.filter((option) => !HOOK.test(option)),
    user: request.user || main.user,
    dir: request.dir || main.dir,
    tty,
    openStdin,
    // DNS resolves a hostname like an alias.
    hostname: '',
    healthcheck: HealthConfig.fromPartial({ test: ['NONE'] }),
  };
}

function jobSpec(
  service: Service,
  request: CreateOneOffRequest,
  { nodeId, joined }: Replica,
  id: string,
): ServiceSpec {
  const name = nameOf(service.spec);
  const task = service.spec?.task;
  const placement = task?.placement;
  const sidecar = sidecarsIn(task).find((one) => one.name === request.sidecar);
  const { resources, logDriver = task?.logDriver } = sidecar ?? task ?? {};
  const suffix = `-run-${id.slice(-NAME_ID_LENGTH)}`;
  const labels = { [STACK_LABEL]: stackOf('service', service) ?? '', [ONE_OFF_LABEL]: name };
  const policy = servicePolicy(service);
  const container = oneOffContainer(service, request);
  const mounts = container.mounts.map((mount) => ({
    ...mount,
    source: sourceOf(mount.source, name),
  }));
  return ServiceSpec.fromPartial({
    annotations: {
      name: `${name.slice(0, CLUSTER_LIMITS.dnsName.max - suffix.length)}${suffix}`,
      labels: { ...labels, ...(policy && { [VOLUME_POLICY_LABEL]: policy }) },
    },
    mode: isGlobal(service)
      ? { $case: 'globalJob', globalJob: {} }
      : { $case: 'replicatedJob', replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } },
    endpoint: { mode: ResolutionMode.DNSRR },
    task: {
      runtime: {
        $case: 'container',
        container: { ...container, mounts, labels: { ...container.labels, ...labels } },
      },
      restart: { condition: Condition.NONE },
      // The service's own reservation of CPU and memory may fill the only node that has the data.
      resources: {
        ...resources,
        reservations: { generic: resources?.reservations?.generic ?? [] },
      },
      placement: {
        platforms: placement?.platforms ?? [],
        constraints: [...(placement?.constraints ?? []), ...(nodeId ? [`node.id==${nodeId}`] : [])],
      },
      logDriver,
      networks: joined ? [] : networksOf(service.spec).map(({ target }) => ({ target })),
    },
  });
}

function sourceOf(template: string, service: string): string {
  const source = withServiceName(template, service);
  if (!OWN_IDENTITY.test(source)) return source;
  throw failedPrecondition(
    `a one-off job of ${service} would not get the data of ${template}, which depends on the service's ID or labels`,
    'Use "swarmctl stack exec".',
  );
}

/** Agents expand templates in a spec's environment, and a caller's values are plain text. */
function literal(text: string): string {
  return text.replace(/\{{2,}/g, '{{"$&"}}');
}
