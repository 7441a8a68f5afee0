import type { ContainerSpec, ServiceSpec } from '../../api/docker/service-spec.ts';
/** The first feature level with sidecars and lifecycle hooks. */
export const SIDECARS_FEATURE_LEVEL = 3;

/** A sidecar's name, as a label of its container and as a detail of its log lines. */
export const SIDECAR_LABEL = 'com.docker.swarm.sidecar';

/** Stands for the main container in a list of sidecar names. */
export const MAIN_CONTAINER = '.';

export function sidecarContainerName(task: string, sidecar: string): string {
  return `${task}.${sidecar}`;
}

/**
 * The name that a sidecar would have as a service of its stack. Its slot volumes are named after it,
 * so that a service keeps them when it becomes or ceases to be a sidecar.
 */
export function sidecarServiceName(stack: string, sidecar: string): string {
  return `${stack.replaceAll('.', '-')}_${sidecar}`;
}

/** The main container, and then the sidecars. */
export function containerSpecsOf(spec: ServiceSpec | undefined): ContainerSpec[] {
  const task = spec?.TaskTemplate;
  return [task, ...(task?.Sidecars ?? [])].flatMap((one) => one?.ContainerSpec ?? []);
}
