import { bindTargetsOf, isIngressPort, publishedOn } from '../../../common/edge/published-ports.ts';
import { optionLabel } from '../../../common/workloads/options/labels.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { portIdentity } from '../../model/networks/allow-lists.ts';
import { containerOf, withContainer } from '../../model/specs/specs.ts';
import { withSettledAllowLists } from './allow-lists.ts';
import { disabledOptions } from './options.ts';

/**
 * The spec as it is kept. Clients of Docker read a spec, change something and send it back without the
 * fields that they do not know. So what a port does not say of these stays as it was `before`, and an
 * empty list of addresses, `false` or 0 removes it.
 */
export function withSettledPorts(sent: ServiceSpec, before?: ServiceSpec): ServiceSpec {
  const spec = withSettledAllowLists(sent, before);
  const { endpoint } = spec;
  if (!endpoint) return spec;
  // Reversed, so that the first of several with one identity is found.
  const earlier = new Map(
    before?.endpoint?.ports.toReversed().map((port) => [portIdentity(port), port]),
  );
  const ports = endpoint.ports.map((port) => {
    const same = earlier.get(portIdentity(port));
    const kept = isIngressPort(port) ? same : undefined;
    const preferLocal = (port.preferLocal ?? kept?.preferLocal) || undefined;
    const proxyProtocol = (port.proxyProtocol ?? kept?.proxyProtocol) || undefined;
    const wanted = port.on?.names ?? (same && bindTargetsOf(same));
    const isLifted = port.on?.names.length === 0;
    return { ...publishedOn(port, isLifted ? undefined : wanted), preferLocal, proxyProtocol };
  });
  return { ...spec, endpoint: { ...endpoint, ports } };
}

/**
 * Clients send back every label when they update a service. A label that an older release stored as
 * plain text must not take effect that way, so it stays disabled until its value changes.
 */
export function withoutInheritedOptions(sent: ServiceSpec, stored?: ServiceSpec): ServiceSpec {
  const [before, container] = [containerOf(stored), containerOf(sent)];
  if (!before || !container) return sent;
  const inherited: string[] = disabledOptions(before).filter(
    (name) => container.labels[optionLabel(name)] === before.labels[optionLabel(name)],
  );
  if (inherited.length === 0) return sent;
  const enabledOptions = container.enabledOptions.filter((name) => !inherited.includes(name));
  return withContainer(sent, { enabledOptions });
}
