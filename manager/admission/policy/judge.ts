// The policy for deployers: a workload reaches neither a host nor another stack. Pure.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import type { Route } from '../../../common/edge/routes/route.ts';
import { sidecarsIn, sidecarTaskSpec } from '../../../common/workloads/tasks/containers.ts';
import type {
  ConfigSpec,
  ContainerSpec,
  EndpointSpec,
  NetworkSpec,
  SecretSpec,
  ServiceSpec,
  Sidecar,
  TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { Driver, PortConfig, ResourceRequirements } from '../../../proto/gen/swarm/types.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { qualifiedName } from '../../model/specs/sidecars.ts';
import { containerOf, withContainer } from '../../model/specs/specs.ts';
import { containerViolations, labelPrivileges } from './container.ts';
import { attachmentFields, attachmentViolations, networkViolations } from './networks.ts';
import { judgeOwnership } from './ownership.ts';
import { type ContainerPrivilege, exceeding, inContainer } from './privileges.ts';
import { routedHostViolations, routingFields } from './routes.ts';
import {
  asPrivilege,
  each,
  fields,
  harmless,
  keysAmong,
  messageOf,
  privilege,
  type Rule,
  refusedIf,
  type Violation,
} from './rules.ts';
import { type Context, nameViolations, owns, type Scope } from './scope.ts';
import { subnetViolations } from './subnets.ts';
import { slotVolumeViolations } from './volumes.ts';

interface ServiceSubject {
  readonly kind: 'service';
  /** With its derived routes: the policy does not read their label. */
  readonly spec: ServiceSpec;
  readonly preStart?: readonly ContainerSpec[] | undefined;
  /** The spec that it replaces. */
  readonly stored?: ServiceSpec | undefined;
  /** The routes that it takes over from its stack, whose holders may be gone already. */
  readonly heldRoutes?: readonly Route[] | undefined;
}

export type Subject =
  | ServiceSubject
  | { readonly kind: 'network'; readonly spec: NetworkSpec; readonly id?: undefined }
  | {
      readonly kind: 'secret' | 'config';
      readonly spec: SecretSpec | ConfigSpec;
      /** The object that it updates. */
      readonly id?: string | undefined;
    };

/** The others send from the host's network, or write to its journal. */
const LOG_DRIVERS = ['', 'json-file', 'local', 'none'];
/** Also for the node's default driver, whose address must stay the admin's. */
const LOG_OPTION = /^(max-size|max-file|compress|mode|max-buffer-size|tag|(labels|env)(-regex)?)$/;
/** SSH, the APIs, VXLAN and gossip. A published port takes traffic before the host's listener. */
const NODE_PORTS = [22, 2375, 2376, 2377, 2378, 4789, 7946];

const portFields = fields<PortConfig>({
  name: harmless,
  protocol: harmless,
  targetPort: harmless,
  publishedPort: (number) => (NODE_PORTS.includes(number) ? [`it publishes port ${number}`] : []),
  publishMode: harmless,
  on: harmless,
  preferLocal: harmless,
  proxyProtocol: harmless,
  allow: harmless,
});

const port: Rule<PortConfig> = (config, context) =>
  asPrivilege({ capability: 'port', value: { ...config, name: '' } }, portFields(config, context));

const logDriverFields = fields<Driver>({
  name: (name) => (LOG_DRIVERS.includes(name) ? [] : [`it uses the log driver ${name}`]),
  options: keysAmong(LOG_OPTION, 'log option'),
});

/** A driver and its options are one privilege: leaving out `tls-verify`, say, is a change too. */
const logDriver: Rule<Driver | undefined> = (driver, context) => {
  const options = Object.entries(driver?.options ?? {}).filter(([key]) => !LOG_OPTION.test(key));
  const value = [driver?.name, Object.fromEntries(options)];
  return asPrivilege({ capability: 'log driver', value }, logDriverFields(driver, context));
};

const task = fields<TaskSpec>({
  runtime: (runtime, context) =>
    runtime?.$case === 'container'
      ? containerViolations(runtime.container, context)
      : ['its runtime is not a container'],
  resources: fields<ResourceRequirements>({
    limits: harmless,
    reservations: (reserved) =>
      (reserved?.generic ?? []).map((one) =>
        privilege('generic resource', one, 'it reserves devices'),
      ),
    swapBytes: harmless,
    memorySwappiness: harmless,
  }),
  restart: harmless,
  placement: harmless,
  forceUpdate: harmless,
  networks: each(attachmentFields),
  logDriver,
  // `needsOf` judges each as a container of its own.
  sidecars: harmless,
  resourceReferences: refusedIf(({ length }) => length, 'it has resource references'),
});

const service = fields<ServiceSpec>({
  annotations: harmless,
  task,
  mode: harmless,
  update: harmless,
  rollback: harmless,
  networks: each(attachmentFields),
  endpoint: fields<EndpointSpec>({ routed: harmless, mode: harmless, ports: each(port) }),
  routing: routingFields,
  canary: harmless,
  autoscale: harmless,
});

const file = fields<SecretSpec>({
  annotations: harmless,
  data: harmless,
  // A template reads only the secrets and configs of the task that mounts it, which are judged there.
  templating: harmless,
  driver: refusedIf((driver) => driver?.name, 'it has a secret driver'),
});

/** Why the caller may not store `subject`; empty if it may. */
export function judge(scope: Scope, subject: Subject): string[] {
  return Array.from(needsOf(scope, subject), messageOf);
}

/** A rollback may keep the privileges that a service has in `from`, but not restore any that it has lost. */
export function judgeRollback(scope: Scope, from: Subject | undefined, to: Subject): string[] {
  const needed = [...needsOf(scope, to)];
  return exceeding(needed, from && needed.length > 0 ? [...needsOf(scope, from)] : []);
}

/** Whether a service needs no further privilege to return from `stored` to `spec`. */
export function mayRestore(
  scope: Scope,
  stored: ServiceSpec | undefined,
  spec: ServiceSpec | undefined,
): boolean {
  if (!stored || !spec) return true;
  const from: Subject = { kind: 'service', spec: stored, stored };
  return judgeRollback(scope, from, { ...from, spec }).length === 0;
}

function* needsOf(scope: Scope, subject: Subject): Iterable<ContainerPrivilege | string> {
  const { name = '', labels = {} } = subject.spec.annotations ?? {};
  const { context, stored, violations } = judgeOwnership(scope, subject);
  yield* violations;
  if (!owns(scope, context.stack)) return;
  yield* inContainer({ name, labels }, 0, [
    ...labelPrivileges(subject.kind, labels, context, stored?.labels),
    ...specViolations(context, subject),
  ]);
  if (subject.kind !== 'service') return;
  for (const [index, step] of (subject.preStart ?? []).entries())
    yield* inContainer({ name, labels }, index + 1, stepViolations(context, subject, step));
  for (const sidecar of sidecarsIn(subject.spec.task))
    yield* inContainer(
      { name, labels },
      sidecar.name,
      sidecarNeeds(context, subject.spec, sidecar),
    );
}

function* sidecarNeeds(context: Context, spec: ServiceSpec, sidecar: Sidecar): Iterable<Violation> {
  yield* task(sidecarTaskSpec(sidecar), context);
  // Outside a stack it has no slot volumes.
  if (!spec.annotations?.labels[STACK_LABEL]) return;
  const name = qualifiedName(spec, sidecar.name);
  yield* asPrivilege({ capability: 'slot volumes', value: name }, [
    ...nameViolations(context, `its name ${name}`, name),
    ...slotVolumeViolations(context, name),
  ]);
}

function* specViolations(context: Context, subject: Subject): Iterable<Violation> {
  if (subject.kind === 'network') {
    yield* networkViolations(subject.spec, context);
    return yield* subnetViolations(subject.spec, context);
  }
  if (subject.kind !== 'service') return yield* file(subject.spec, context);
  yield* service(subject.spec, context);
  yield* asPrivilege(
    { capability: 'slot volumes', value: context.name },
    slotVolumeViolations(context),
  );
  yield* attachmentViolations(context, subject.spec, subject.stored);
  const kept = [...routesOf(subject.stored), ...(subject.heldRoutes ?? [])];
  yield* routedHostViolations(context, routesOf(subject.spec), kept);
}

function* stepViolations(
  context: Context,
  { spec }: ServiceSubject,
  step: ContainerSpec,
): Iterable<Violation> {
  yield* containerViolations(step, context);
  // A step joins the service's networks, where DNS resolves its hostname.
  const { hostname } = step;
  if (hostname && hostname !== containerOf(spec)?.hostname)
    yield* attachmentViolations(context, withContainer(spec, { hostname }), spec);
}
