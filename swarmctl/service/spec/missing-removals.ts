import type { EndpointPort, ServiceSpec } from '../../../common/api/docker/objects.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { splitPair } from '../../../common/base/text.ts';
import type { PortRemoval } from '../../options/publish.ts';
import { constraintKey, removeHosts, removes, targetOf } from './list-changes.ts';

type RemovalFlags = Readonly<Record<string, unknown>> & {
  readonly publishRm: readonly PortRemoval[];
};

/** Warnings for `--X-rm` values that match nothing. Docker ignores them, which hides a typo. */
export function missingRemovals(spec: ServiceSpec, flags: RemovalFlags): string[] {
  const warnings = Object.entries(matchers(spec)).flatMap(([flag, has]) => {
    const attribute = `${flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())}Rm`;
    const missing = ((flags[attribute] ?? []) as string[]).filter((value) => !has(value));
    // Whatever follows the name of a variable may be a secret.
    const shown = flag === 'env' ? missing.map((value) => value.replace(/=.*/s, '=…')) : missing;
    return shown.map((value) => `--${flag}-rm ${value} matches nothing in the service`);
  });
  return [...warnings, ...missingPorts(spec.EndpointSpec?.Ports ?? [], flags.publishRm)];
}

function matchers(spec: ServiceSpec): Record<string, (value: string) => boolean> {
  const { ContainerSpec: container, Placement: placement } = spec.TaskTemplate;
  const among =
    (values: readonly unknown[] = []) =>
    (value: string) =>
      values.includes(value);
  const hosts = container?.Hosts ?? [];
  return {
    config: among(container?.Configs?.map((config) => config['ConfigName'])),
    constraint: (value) => among(placement?.Constraints?.map(constraintKey))(constraintKey(value)),
    'container-label': among(Object.keys(container?.Labels ?? {})),
    dns: among(container?.DNSConfig?.Nameservers),
    'dns-option': among(container?.DNSConfig?.Options),
    'dns-search': among(container?.DNSConfig?.Search),
    env: among(container?.Env?.map((entry) => splitPair(entry)[0])),
    group: among(container?.Groups),
    host: (value) => removeHosts(hosts, [value]).join() !== hosts.join(),
    label: among(Object.keys(spec.Labels ?? {})),
    mount: among(container?.Mounts?.map((mount) => mount['Target'])),
    secret: among(container?.Secrets?.map((secret) => secret['SecretName'])),
    sysctl: among(Object.keys(container?.Sysctls ?? {})),
    ulimit: among(container?.Ulimits?.map(({ Name }) => Name)),
  };
}

/** One warning, since a range stands for many removals. */
function missingPorts(ports: readonly EndpointPort[], removals: readonly PortRemoval[]): string[] {
  const byTarget = groupBy(ports, targetOf);
  const [first, ...more] = removals.filter(
    (removal) => !byTarget.get(targetOf(removal))?.some((port) => removes(removal, port)),
  );
  if (!first) return [];
  const others = more.length > 0 ? ` and ${more.length} more` : '';
  const cause = byTarget.has(targetOf(first))
    ? 'it is published with another port, address, name or mode'
    : 'name the target port, not the published one';
  return [
    `--publish-rm of target ${targetOf(first)}${others} matches nothing in the service: ${cause}`,
  ];
}
