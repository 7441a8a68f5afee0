import { PortConfig_Protocol as Protocol } from '../../../proto/gen/swarm/types.ts';
import type { ContainerRecord } from './record.ts';

/** Where a task will probably take connections, a moment after its process has started. */
export interface ExpectedServer {
  /** Of TCP; one of them is enough. */
  readonly ports: readonly number[];
  /** For so long it gets no connections of its services while it does not listen. */
  readonly timeoutMs: number;
}

/** Somebody said that this service answers on the port. */
const PUBLISHED_TIMEOUT_MS = 10_000;
/** Images expose ports also where a container of them does something else. */
const EXPOSED_TIMEOUT_MS = 2_000;

/** Undefined for what is behind no balancer, or names no port of TCP. */
export function expectedServer(
  record: Pick<ContainerRecord, 'config' | 'taskEndpoints'>,
): ExpectedServer | undefined {
  const services = record.taskEndpoints.flatMap(({ service }) => service ?? []);
  if (services.length === 0) return undefined;
  const published = services
    .flatMap(({ ingressPorts }) => ingressPorts)
    .filter(({ protocol }) => protocol === Protocol.TCP)
    .map(({ targetPort }) => targetPort);
  if (published.length > 0) return { ports: published, timeoutMs: PUBLISHED_TIMEOUT_MS };
  const exposed = Object.keys(record.config.ExposedPorts ?? {})
    .filter((spec) => spec.endsWith('/tcp'))
    .map((spec) => Number.parseInt(spec, 10));
  return exposed.length > 0 ? { ports: exposed, timeoutMs: EXPOSED_TIMEOUT_MS } : undefined;
}
