import { invalid } from '../../../common/base/errors.ts';
import { checkAlias } from '../../../common/docker/containers/names.ts';
import {
  bindTargetsOf,
  isBindTarget,
  isIngressPort,
} from '../../../common/edge/published-ports.ts';
import { RESPONSE_TIMEOUT } from '../../../common/edge/routes/response-timeout.ts';
import { checkTimeout } from '../../../common/formats/timeout-label.ts';
import { isPort, PORT_MAX } from '../../../common/net/port.ts';
import {
  checkListenTimeout,
  LISTEN_TIMEOUT_LABEL,
} from '../../../common/workloads/labels/listen-timeout.ts';
import {
  checkRebalanceLabel,
  REBALANCE_LABEL,
} from '../../../common/workloads/labels/rebalance-label.ts';
import {
  type EndpointSpec,
  EndpointSpec_ResolutionMode,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import {
  type PortConfig,
  PortConfig_Protocol,
  type UpdateConfig,
} from '../../../proto/gen/swarm/types.ts';
import { isJob } from '../../model/specs/modes.ts';
import { containerOf, networksOf } from '../../model/specs/specs.ts';
import { negative } from '../field-limits.ts';
import { validateDnsName } from '../names.ts';
import { policyLabelViolations } from '../protection/service.ts';
import { attempt, type Violations, violation } from '../violations.ts';
import { specOverLimits } from './limits.ts';
import { networkModeViolations } from './options.ts';
import { validateCron } from './policies.ts';
import { sidecarViolations } from './sidecars.ts';
import { taskViolations, templateViolations } from './task.ts';
import { volumePolicyViolations } from './volumes/policy.ts';
import { writersLabelViolations } from './volumes/writers.ts';

/** Limits come first: they bound the work of the other checks, and what their messages quote. */
export function* serviceViolations(spec: ServiceSpec): Violations {
  yield* specOverLimits(spec);
  yield* attempt(() => validateDnsName(spec.annotations));
  yield* taskViolations(spec.task);
  const container = containerOf(spec);
  if (container) yield* templateViolations(container, spec.annotations);
  yield* sidecarViolations(spec);
  if (!spec.mode) {
    yield violation(invalid('the service has no mode: specify replicated, global or a job mode'));
  }
  yield* attempt(validateUpdateConfig, 'update', spec.update);
  yield* attempt(validateUpdateConfig, 'rollback', spec.rollback);
  if (isJob({ spec }) && (spec.update || spec.rollback)) {
    yield violation(invalid('Jobs may not have an update config'));
  }
  yield* volumePolicyViolations(spec);
  yield* writersLabelViolations(spec);
  yield* policyLabelViolations(spec);
  yield* attempt(() => validateCron(spec));
  const rebalance = spec.annotations?.labels[REBALANCE_LABEL];
  yield* attempt(checkRebalanceLabel, rebalance, spec.mode?.$case === 'replicated');
  yield* attempt(checkListenTimeout, spec.annotations?.labels[LISTEN_TIMEOUT_LABEL]);
  yield* attempt(checkTimeout, RESPONSE_TIMEOUT, spec.annotations?.labels[RESPONSE_TIMEOUT.key]);
  yield* endpointViolations(spec.endpoint);
  yield* networkTargetViolations(spec);
  yield* networkModeViolations(spec);
}

function validateUpdateConfig(name: 'update' | 'rollback', config: UpdateConfig | undefined) {
  if (!config) return;
  if (negative(config.delay)) throw invalid(`TaskSpec: ${name}-delay cannot be negative`);
  if (negative(config.monitor)) throw invalid(`TaskSpec: ${name}-monitor cannot be negative`);
  const ratio = config.maxFailureRatio;
  if (!(ratio >= 0 && ratio <= 1)) {
    throw invalid(`TaskSpec: ${name}-maxfailureratio cannot be less than 0 or bigger than 1`);
  }
}

function* endpointViolations(endpoint: EndpointSpec | undefined): Violations {
  const published = new Set<string>();
  for (const port of endpoint?.ports ?? []) {
    yield* attempt(validatePort, port);
    if (isIngressPort(port) && endpoint?.mode === EndpointSpec_ResolutionMode.DNSRR) {
      const message =
        "EndpointSpec: port published with ingress mode can't be used with dnsrr mode";
      yield violation(invalid(message), port);
    }
    if (port.publishedPort === 0) continue;
    const key = `${port.protocol}/${port.publishedPort}`;
    if (published.has(key)) {
      const hint =
        'To publish a port on several addresses, list them in one entry: ip=10.0.0.5,ip=10.0.0.6.';
      yield violation(invalid('EndpointSpec: duplicate published ports provided', hint), key);
    }
    published.add(key);
  }
}

function validatePort(port: PortConfig): void {
  const { targetPort, publishedPort } = port;
  if (!isPort(targetPort)) {
    throw invalid(`EndpointSpec: invalid target port ${targetPort}: must be between 1 and 65535`);
  }
  if (publishedPort > PORT_MAX) {
    throw invalid(`EndpointSpec: invalid published port ${publishedPort}: must be 65535 or less`);
  }
  if (port.preferLocal && !isIngressPort(port)) {
    throw invalid(
      `port ${targetPort} cannot have prefer=local in host mode: it always routes to the local task`,
    );
  }
  if (port.proxyProtocol) validateProxied(port);
  const places = bindTargetsOf(port) ?? [];
  for (const place of places) validatePlace(place, targetPort);
  if (places.length > 0 && publishedPort === 0 && !isIngressPort(port)) {
    const what = `port ${targetPort} cannot be published on specific addresses without a fixed published port`;
    throw invalid(what, 'Each address would get a different port: specify published=PORT.');
  }
}

function validateProxied({ protocol, publishMode, targetPort }: PortConfig) {
  const what = `port ${targetPort} cannot use the PROXY protocol`;
  if (protocol !== PortConfig_Protocol.TCP) {
    throw invalid(`${what}: it is supported for TCP only`);
  }
  if (!isIngressPort({ publishMode })) {
    const hint =
      'Publish it with mode=ingress; prefer=local keeps connections on the node that receives them.';
    throw invalid(`${what} in host mode: there is no proxy to write the header`, hint);
  }
}

function validatePlace(place: string, targetPort: number): void {
  if (isBindTarget(place)) return;
  const what = `port ${targetPort} cannot be published on "${place}"`;
  throw invalid(
    `${what}: it is not a valid node address or interface name`,
    'Specify an address that is not link-local, or omit it to publish on all IPv4 and IPv6 addresses.',
  );
}

function* networkTargetViolations(spec: ServiceSpec): Violations {
  const targets = new Set<string>();
  for (const { target, aliases } of networksOf(spec)) {
    for (const alias of aliases) yield* attempt(checkAlias, alias);
    if (target === '') yield violation(invalid('a network of the service has neither id nor name'));
    if (targets.has(target)) yield violation(invalid(`network ${target} is given more than once`));
    targets.add(target);
  }
}
