import type { Network, Task } from '../../../proto/gen/swarm/objects.ts';
import { Endpoint } from '../../../proto/gen/swarm/objects.ts';
import {
  type ConfigSpec,
  EndpointSpec,
  NetworkSpec,
  type SecretSpec,
  ServiceSpec,
  TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { Annotations } from '../../../proto/gen/swarm/types.ts';

/** Encoded sizes of stored values, in bytes. Stored values never change, so each is encoded once. */

/** Ids, status and timestamps of a task, or the metadata and addresses of an attachment. */
const OVERHEAD_BYTES = 256;

interface Codec<T> {
  encode(message: T): { readonly len: number };
}

const sizes = new WeakMap<object, number>();

export function sizeOf<T extends object>(codec: Codec<T>, value: T | undefined): number {
  if (!value) return 0;
  const size = sizes.get(value) ?? codec.encode(value).len;
  sizes.set(value, size);
  return size;
}

export function serviceSpecBytes(spec: ServiceSpec | undefined): number {
  return sizeOf(ServiceSpec, spec);
}

/** Of a secret or config. */
export function fileBytes(spec: SecretSpec | ConfigSpec | undefined): number {
  return (spec?.data.length ?? 0) + sizeOf(Annotations, spec?.annotations);
}

/** An estimate for an allocated task. */
export function taskBytes({ spec, serviceAnnotations, endpoint, networks }: Task): number {
  return networks.reduce(
    (sum, { network }) => sum + attachmentBytes(network),
    templateBytes(spec, serviceAnnotations) + sizeOf(Endpoint, endpoint),
  );
}

/** The same for a task that `spec` will have on `networks`. Its endpoint holds the ports twice. */
export function plannedTaskBytes(spec: ServiceSpec, networks: readonly (Network | undefined)[]) {
  return networks.reduce(
    (sum, network) => sum + attachmentBytes(network),
    templateBytes(spec.task, spec.annotations) + 2 * sizeOf(EndpointSpec, spec.endpoint),
  );
}

function templateBytes(spec: TaskSpec | undefined, annotations: Annotations | undefined): number {
  return OVERHEAD_BYTES + sizeOf(TaskSpec, spec) + sizeOf(Annotations, annotations);
}

/** An attachment copies its network, whose allocated state repeats most of the spec. */
function attachmentBytes(network: Network | undefined): number {
  return OVERHEAD_BYTES + 2 * sizeOf(NetworkSpec, network?.spec);
}
