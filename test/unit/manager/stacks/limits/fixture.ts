import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { encodeCaller } from '../../../../../manager/admission/origin.ts';
import type { ControlApi } from '../../../../../manager/server/operations.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../../../proto/gen/swarm/objects.ts';
import { RequestOrigin } from '../../../../../proto/gen/swarm/origin.ts';
import type { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import type { StackLimitsSpec } from '../../../../../proto/gen/swarm/stack_limits.ts';
import { controlBench, serviceSpec } from '../../control-fixture.ts';

export type SpecInit = NonNullable<Parameters<typeof serviceSpec>[1]>;

export function deployer(...Stacks: string[]): RequestOrigin {
  return RequestOrigin.fromPartial({
    caller: encodeCaller({ Name: 'ci', Role: 'deployer', Via: 'token', Stacks }),
  });
}

export function setLimits(
  control: ControlApi,
  stack: string,
  spec: StackLimitsSpec,
): Promise<unknown> {
  return control.setStackLimits({ stack, spec, cleared: [] });
}

export const replicas = (count: number): SpecInit => ({
  mode: { $case: 'replicated', replicated: { replicas: count } },
});
export const range = (first: number, last = first): StackLimitsSpec => ({
  ports: { ranges: [{ first, last }] },
});

/** `name` is `STACK_SERVICE`. */
export function specOf(name: string, init: SpecInit = {}): ServiceSpec {
  const labels = { [STACK_LABEL]: name.split('_')[0] ?? '', ...init.annotations?.labels };
  return serviceSpec(name, {
    ...init,
    annotations: { name, labels },
    task: { ...serviceSpec(name).task, ...init.task },
  });
}

export async function limitsBench() {
  const bench = await controlBench();
  const { control, store } = bench;
  const stored = (name: string) => store.view((tx) => tx.find('service', { name })[0]) as Service;
  const update = (name: string, init: SpecInit, rollback = Rollback.NONE) => {
    const { id, meta } = stored(name);
    return control.updateService({
      serviceId: id,
      version: meta?.version,
      spec: specOf(name, init),
      rollback,
    });
  };
  return {
    ...bench,
    stored,
    update,
    rollBack: (name: string) => update(name, {}, Rollback.PREVIOUS),
    limit: (stack: string, spec: StackLimitsSpec) => setLimits(control, stack, spec),
    create: (name: string, init?: SpecInit, origin?: RequestOrigin) =>
      control.createService({ spec: specOf(name, init) }, origin),
  };
}
