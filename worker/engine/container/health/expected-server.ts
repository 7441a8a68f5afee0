import { ONE_OFF_LABEL } from '../../../../common/api/stacks/commands.ts';
import { PortConfig_Protocol as Protocol } from '../../../../proto/gen/swarm/types.ts';
import type { ContainerRecord } from '../../record/record.ts';

/** The ports on which a task is expected to listen shortly after it starts. */
export interface ExpectedServer {
  /** TCP ports; listening on any one is enough. */
  readonly ports: readonly number[];
  /** How long to withhold service traffic while the task is not listening. */
  readonly timeoutMs: number;
}

/** A published or routed port is an explicit statement that the service listens there. */
const PUBLISHED_TIMEOUT_MS = 10_000;
/** An exposed port is only a hint: the container may run something else. */
export const EXPOSED_TIMEOUT_MS = 2_000;

/** Undefined if the container is not behind a load balancer or has no TCP port. */
export function expectedServer(
  record: Pick<ContainerRecord, 'config' | 'taskEndpoints'>,
): ExpectedServer | undefined {
  const services = record.taskEndpoints.flatMap(({ service }) => service ?? []);
  if (services.length === 0 || record.config.Labels?.[ONE_OFF_LABEL]) return undefined;
  const published = services
    .flatMap(({ ingressPorts }) => ingressPorts)
    .filter(({ protocol }) => protocol === Protocol.TCP)
    .map(({ targetPort }) => targetPort);
  const routed = services.flatMap(({ routedPorts = [] }) => routedPorts);
  const ports = [...published, ...routed.map(({ targetPort }) => targetPort)];
  if (ports.length > 0) return { ports, timeoutMs: PUBLISHED_TIMEOUT_MS };
  const exposed = Object.keys(record.config.ExposedPorts ?? {})
    .filter((spec) => spec.endsWith('/tcp'))
    .map((spec) => Number.parseInt(spec, 10));
  return exposed.length > 0 ? { ports: exposed, timeoutMs: EXPOSED_TIMEOUT_MS } : undefined;
}
