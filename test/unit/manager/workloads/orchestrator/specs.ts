import type { Service } from '../../../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';

type Spec = NonNullable<Parameters<typeof Service.fromPartial>[0]['spec']>;
type TaskSpec = NonNullable<Spec['task']>;

export function replicated(
  replicas: number,
  fields: Partial<Spec> = {},
  task: Partial<TaskSpec> = {},
): Spec {
  return {
    annotations: { name: 'web' },
    mode: { $case: 'replicated', replicated: { replicas } },
    task: { runtime: { $case: 'container', container: { image: 'good' } }, ...task },
    ...fields,
  };
}

export function global(fields: Partial<Spec> = {}, task: Partial<TaskSpec> = {}): Spec {
  return { ...replicated(0, fields, task), mode: { $case: 'global', global: {} } };
}

export function withImage(image: string) {
  return (spec: ServiceSpec): ServiceSpec => {
    const runtime = spec.task?.runtime;
    if (runtime?.$case !== 'container') throw new Error('the service runs containers');
    const container = { ...runtime.container, image };
    return {
      ...spec,
      task: {
        ...(spec.task as NonNullable<ServiceSpec['task']>),
        runtime: { $case: 'container', container },
      },
    };
  };
}
