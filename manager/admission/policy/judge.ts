// The policy for deployers: a workload reaches neither a host nor another stack. Pure.

import type {
  ConfigSpec,
  ContainerSpec,
  EndpointSpec,
  NetworkSpec,
  SecretSpec,
  ServiceSpec,
  TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { Driver, PortConfig, ResourceRequirements } from '../../../proto/gen/swarm/types.ts';
import { containerOf, registryOf } from '../../model/specs.ts';
import { containerViolations } from './container.ts';
import { labelViolations } from './labels.ts';
import { attachmentFields, attachmentViolations, networkViolations } from './networks.ts';
import { judgeOwnership } from './ownership.ts';
import {
  each,
  fields,
  harmless,
  keysAmong,
  messageOf,
  refusedIf,
  type Violation,
} from './rules.ts';
import { type Context, owns, type Scope } from './scope.ts';

interface ServiceSubject {
  readonly kind: 'service';
  readonly spec: ServiceSpec;
  readonly preStart?: readonly ContainerSpec[] | undefined;
  /** The spec that it replaces. */
  readonly stored?: ServiceSpec | undefined;
  /** The spec whose registry credentials it inherits. */
  readonly credentialsFrom?: ServiceSpec | undefined;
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

const port = fields<PortConfig>({
  name: harmless,
  protocol: harmless,
  targetPort: harmless,
  publishedPort: (number) => (NODE_PORTS.includes(number) ? [`it publishes port ${number}`] : []),
  publishMode: harmless,
  on: harmless,
  preferLocal: harmless,
  proxyProtocol: harmless,
});

const task = fields<TaskSpec>({
  runtime: (runtime, context) =>
    runtime?.$case === 'container'
      ? containerViolations(runtime.container, context)
      : ['its runtime is not a container'],
  resources: fields<ResourceRequirements>({
    limits: harmless,
    reservations: refusedIf((reserved) => reserved?.generic.length, 'it reserves devices'),
    swapBytes: harmless,
    memorySwappiness: harmless,
  }),
  restart: harmless,
  placement: harmless,
  forceUpdate: harmless,
  networks: each(attachmentFields),
  logDriver: fields<Driver>({
    name: (name) => (LOG_DRIVERS.includes(name) ? [] : [`it uses the log driver ${name}`]),
    options: keysAmong(LOG_OPTION, 'log option'),
  }),
  resourceReferences: refusedIf(({ length }) => length, 'it has resource references'),
});

const service = fields<ServiceSpec>({
  annotations: harmless,
  task,
  mode: harmless,
  update: harmless,
  rollback: harmless,
  networks: each(attachmentFields),
  endpoint: fields<EndpointSpec>({ mode: harmless, ports: each(port) }),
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
  const { labels = {} } = subject.spec.annotations ?? {};
  const { context, stored, violations } = judgeOwnership(scope, subject);
  if (!owns(scope, context.stack)) return [...violations];
  return [
    ...violations,
    ...labelViolations(subject.kind, labels, context, stored?.labels),
    ...specViolations(context, subject),
  ].map(messageOf);
}

/** A rollback may keep what an admin has granted, but not bring back what an admin has taken away. */
export function judgeRollback(scope: Scope, from: Subject, to: Subject): string[] {
  const granted = new Set(judge(scope, from));
  return judge(scope, to).filter((violation) => !granted.has(violation));
}

function* specViolations(context: Context, subject: Subject): Iterable<Violation> {
  if (subject.kind === 'service') return yield* serviceViolations(context, subject);
  if (subject.kind === 'network') return yield* networkViolations(subject.spec, context);
  yield* file(subject.spec, context);
}

function* serviceViolations(context: Context, subject: ServiceSubject): Iterable<Violation> {
  const { spec, stored, preStart = [], credentialsFrom } = subject;
  yield* service(spec, context);
  yield* attachmentViolations(context, spec, stored);
  for (const step of preStart) yield* containerViolations(step, context);
  const [source, image] = [containerOf(credentialsFrom), containerOf(spec)?.image ?? ''];
  if (source?.pullOptions?.registryAuth && registryOf(source.image) !== registryOf(image)) {
    yield `it would send the stored credentials of ${registryOf(source.image)} to another registry (use --with-registry-auth)`;
  }
}
