/** The container label that adds a service's unready tasks to `tasks.<service>`: `true` or `false`. */
export const INCLUDE_UNREADY_LABEL = 'swarm.dns.include-unready';

export function includesUnready(containerLabels: Readonly<Record<string, string>>): boolean {
  return containerLabels[INCLUDE_UNREADY_LABEL] === 'true';
}
