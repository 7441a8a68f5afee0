import { PRE_START_LABEL, STACK_LABEL } from '../../common/api/stacks/stack.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import { invalid } from '../../common/base/errors.ts';
import { CLUSTER_LIMITS as LIMITS } from '../../common/limits/cluster.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type { DeployStackRequest } from '../../proto/gen/swarm/control.ts';
import {
  RestartPolicy_RestartCondition as Restart,
  type ServiceSpec,
} from '../../proto/gen/swarm/specs.ts';
import {
  StackDependency_Condition as Condition,
  type StackModel,
  StackService,
} from '../../proto/gen/swarm/stacks.ts';
import { Annotations } from '../../proto/gen/swarm/types.ts';
import { about } from '../admission/about.ts';
import { validateDnsName, validateFileName } from '../admission/names.ts';
import { withSettledPorts } from '../admission/service/admit.ts';
import { preStartName } from '../admission/stack/pre-start.ts';
import { isJob } from '../model/specs/modes.ts';
import { qualifiedNames } from '../model/specs/sidecars.ts';
import { nameOf } from '../model/specs/specs.ts';
import { restartOf } from '../model/tasks/restart-policy.ts';
import { sizeOf } from '../store/encoding/sizes.ts';

interface Annotated {
  readonly annotations?: Annotations | undefined;
}

/**
 * The model as it is planned, with the stack's label on every object. Throws SWM_INVALID_ARGUMENT for
 * what is wrong with it as a whole; each object is validated by the write that stores it.
 */
export function* checkedModel(request: DeployStackRequest): Steps<StackModel> {
  const { name, model, only, keep, externalVolumes } = request;
  about(`stack ${name}`, () => validateFileName(Annotations.fromPartial({ name })));
  if (!model?.services.length) throw invalid(`stack ${name} has no services`);
  checkLimit(LIMITS.stackServices, 'Keep', keep.length);
  checkLimit(LIMITS.stackObjects, 'ExternalVolumes', externalVolumes.length);
  const { services, networks, secrets, configs } = model;
  const sum = (count: (service: StackService) => number) =>
    services.reduce((total, service) => total + count(service), 0);
  checkLimit(
    LIMITS.stackServices,
    'Services',
    sum(({ preStart }) => 1 + preStart.length),
  );
  checkLimit(
    LIMITS.stackDependencies,
    'DependsOn',
    sum(({ dependsOn }) => dependsOn.length),
  );
  for (const [field, specs] of Object.entries({
    Networks: networks,
    Secrets: secrets,
    Configs: configs,
  })) {
    checkLimit(LIMITS.stackObjects, field, specs.length);
    refuseRepeats(
      field,
      specs.map((spec) => nameOf(spec).toLowerCase()),
    );
  }
  refuseRepeats(
    'Services',
    services.map(({ key }) => key),
  );
  refuseRepeats(
    'Services',
    services.flatMap((service) => serviceNames(name, service)),
  );
  const byKey = new Map(services.map((service) => [service.key, service]));
  const unknown = only.find((key) => !byKey.has(key));
  if (unknown !== undefined) throw invalid(`stack ${name} has no service ${unknown}`);
  let bytes = 0;
  for (const service of services) {
    about(`service ${nameOf(service.spec) || service.key}`, () => validateEntry(service, byKey));
    const size = sizeOf(StackService, service);
    checkLimit(LIMITS.stackServiceBytes, `service ${nameOf(service.spec)}`, size);
    bytes += size;
    yield;
  }
  checkLimit(LIMITS.stackSpecBytes, 'Services', bytes);
  const labelled = <S extends Annotated>(spec: S): S => withStackLabel(spec, name);
  return {
    services: services.map((service) => ({
      ...service,
      spec: withSettledPorts(labelled(service.spec as ServiceSpec)),
    })),
    networks: networks.map(labelled),
    secrets: secrets.map(labelled),
    configs: configs.map(labelled),
  };
}

export function withStackLabel<S extends Annotated>(spec: S, stack: string): S {
  const annotations = spec.annotations ?? Annotations.fromPartial({});
  const labels = { ...annotations.labels, [STACK_LABEL]: stack };
  return { ...spec, annotations: { ...annotations, labels } };
}

function validateEntry(
  { key, spec, dependsOn, preStart }: StackService,
  byKey: ReadonlyMap<string, StackService>,
): void {
  validateDnsName(spec?.annotations);
  if (key === '') throw invalid('it has no Key');
  checkLimit(LIMITS.dnsName, 'Key', key.length);
  checkLimit(LIMITS.preStartSteps, 'PreStart', preStart.length);
  if (spec?.task?.runtime?.$case !== 'container') throw invalid('it has no ContainerSpec');
  if (spec.annotations?.labels[PRE_START_LABEL] !== undefined) {
    throw invalid(`the label ${PRE_START_LABEL} is reserved for pre-start steps`);
  }
  for (const dependency of dependsOn) {
    const other = byKey.get(dependency.key)?.spec;
    if (!other && !dependency.isOptional) {
      throw invalid(`it depends on ${dependency.key}, which is not a service of the stack`);
    }
    if (other && dependency.condition === Condition.COMPLETED && !canComplete(other)) {
      throw invalid(
        `it waits for ${dependency.key} to complete, which is restarted whenever it exits`,
        `Make ${dependency.key} a job, or change its restart policy.`,
      );
    }
  }
}

function canComplete(spec: ServiceSpec): boolean {
  return isJob({ spec }) || restartOf(spec.task?.restart).condition !== Restart.ANY;
}

function serviceNames(stack: string, { spec, preStart }: StackService): string[] {
  const name = nameOf(spec).toLowerCase();
  return [
    ...qualifiedNames(spec && withStackLabel(spec, stack)).map((one) => one.toLowerCase()),
    ...preStart.map((_, step) => preStartName(name, step)),
  ];
}

function refuseRepeats(field: string, names: readonly string[]): void {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name)) throw invalid(`${field}: "${name}" is given more than once`);
    seen.add(name);
  }
}
