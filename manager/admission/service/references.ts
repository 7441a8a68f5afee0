import { failedPrecondition, invalid, type SwarmError } from '../../../common/base/errors.ts';
import {
  checkEndpointOptions,
  deviceSettings,
} from '../../../common/docker/networks/endpoint-options.ts';
import { VIP_OPTION } from '../../../common/docker/networks/network-options.ts';
import { hasAllowList } from '../../../common/edge/allow-lists.ts';
import { bindTargetsOf, isIngressPort } from '../../../common/edge/published-ports.ts';
import type { Network } from '../../../proto/gen/swarm/objects.ts';
import {
  EndpointSpec_ResolutionMode as ResolutionMode,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';
import {
  driverOf,
  isIngress,
  networkName,
  requireNetwork,
  type WantedAttachment,
} from '../../model/networks/networks.ts';
import { removedReferences } from '../../model/references.ts';
import { filesIn, nameOf, networksOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { PREDEFINED_LABEL } from '../network.ts';
import { attempt, type Violations, violation } from '../violations.ts';

/** Why tasks cannot have these networks, together or with the service's ports. */
export function* attachmentViolations(
  { endpoint }: ServiceSpec,
  attachments: readonly WantedAttachment[],
): Violations {
  for (const { network, config } of attachments) {
    const name = networkName(network);
    const options = config.driverAttachmentOpts;
    if (isIngress(network)) {
      const message = `Service cannot be explicitly attached to the ingress network "${name}"`;
      yield violation(invalid(message));
    }
    yield* attempt(checkEndpointOptions, options);
    if (isPredefined(network) && Object.keys(deviceSettings(options)).length > 0) {
      const message = `the name and settings of a task's interface can be set only on user-defined networks, not on ${name}`;
      yield violation(invalid(message), options);
    }
    const hasVip = driverOf(network) === 'overlay' && endpoint?.mode !== ResolutionMode.DNSRR;
    if (options[VIP_OPTION] !== undefined && !hasVip) {
      const message = `${VIP_OPTION} is given for network ${name}, where the service has no VIP`;
      const hint = 'Omit the option, or use an overlay network and endpoint mode vip.';
      yield violation(invalid(message, hint));
    }
  }
  const networks = attachments.map(({ network }) => network);
  if (new Set(networks.map(({ id }) => id)).size < networks.length) {
    yield violation(invalid('the service is attached to the same network twice'));
  }
  if (!networks.some(isHost)) return;
  for (const network of networks) if (!isHost(network)) yield violation(besideHost(network));
  for (const port of endpoint?.ports ?? []) yield* attempt(refuseTranslated, port);
}

/** The settings that are accepted and have no effect. */
export function attachmentWarnings(attachments: readonly WantedAttachment[]): string[] {
  return attachments
    .filter(({ network, config }) => isPredefined(network) && config.aliases.length > 0)
    .map(
      ({ network }) =>
        `Aliases on network ${networkName(network)} are ignored: only user-defined networks resolve names`,
    );
}

function isPredefined({ spec }: Network): boolean {
  return spec?.annotations?.labels[PREDEFINED_LABEL] !== undefined;
}

function isHost(network: Network): boolean {
  return driverOf(network) === 'host';
}

function besideHost(other: Network): SwarmError {
  return invalid(
    `a service on the host network cannot also be attached to network ${networkName(other)}`,
    'Its tasks share the network namespace of their node.',
  );
}

/** On the network host nothing stands between a port of the node and that of the task. */
function refuseTranslated(port: PortConfig): void {
  const { publishedPort, targetPort } = port;
  if (isIngressPort(port)) {
    throw invalid(
      `port ${targetPort} cannot be published in ingress mode by a service on the host network`,
      'The port is open on each node that runs a task of the service: publish it with mode=host, or not at all.',
    );
  }
  if (bindTargetsOf(port)) {
    throw invalid(
      `port ${targetPort} cannot be published on specific addresses by a service on the host network`,
      'Its tasks listen directly on their node: configure the listen address in the application.',
    );
  }
  if (hasAllowList(port)) {
    throw invalid(
      `port ${targetPort} cannot have an allow list in a service on the host network`,
      "Its tasks listen directly on their node: restrict the port in the node's firewall.",
    );
  }
  if (publishedPort === 0 || publishedPort === targetPort) return;
  throw invalid(
    `port ${targetPort} cannot be published as ${publishedPort} by a service on the host network`,
    'Its tasks listen directly on their node: configure the port in the application.',
  );
}

/** Throws SWM_FAILED_PRECONDITION if the previous spec of service `id` refers to a removed object. */
export function refuseRemovedReferences(tx: ReadTx, id: string, previous: ServiceSpec): void {
  const removed = removedReferences(tx, previous);
  if (removed.length > 0) {
    throw failedPrecondition(
      `service ${id} cannot be rolled back: its previous spec uses the removed ${removed.join(', ')}`,
      'Use "service update" with existing objects. An object recreated under the same name has a different id.',
    );
  }
}

/** The spec with networks named by their ids. Throws when something that it refers to is not there. */
export function resolveReferences(tx: ReadTx, spec: ServiceSpec): ServiceSpec {
  requireReferences(tx, spec);
  const networks = networksOf(spec).map((config) => {
    return { ...config, target: requireNetwork(tx, config.target).id };
  });
  return spec.task?.networks.length
    ? { ...spec, task: { ...spec.task, networks } }
    : { ...spec, networks };
}

function requireReferences(tx: ReadTx, spec: ServiceSpec): void {
  const { secrets, configs } = filesIn(spec.task);
  const missing = (kind: 'secret' | 'config', names: readonly string[]) => {
    if (names.length === 0) return;
    throw invalid(`${kind}${names.length > 1 ? 's' : ''} not found: ${names.join(', ')}`);
  };
  missing(
    'secret',
    secrets
      .filter(({ secretId, secretName }) => nameOf(tx.get('secret', secretId)?.spec) !== secretName)
      .map(({ secretName }) => secretName),
  );
  missing(
    'config',
    configs
      .filter(({ configId, configName }) => nameOf(tx.get('config', configId)?.spec) !== configName)
      .map(({ configName }) => configName),
  );
}
