import { posix } from 'node:path';
import { invalid } from '../../../common/base/errors.ts';
import { closestWord } from '../../../common/base/spelling.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import {
  API_SOCKET_DIR,
  DOCKER_SOCKET,
  DOCKER_SOCKET_PARENTS,
} from '../../../common/workloads/options/api-socket.ts';
import {
  activeOptions,
  checkOptionValue,
  optionLabel,
  optionsIn,
  optionValues,
} from '../../../common/workloads/options/labels.ts';
import {
  OPTION_LABEL_PREFIX,
  SERVICE_OPTION_NAMES,
  type ServiceOptionName,
} from '../../../common/workloads/options/table.ts';
import {
  type ContainerSpec,
  Mount_MountType as MountType,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { containerOf } from '../../model/specs/specs.ts';
import { about } from '../about.ts';
import { amountOver, attempt, type Violations, violation } from '../violations.ts';

const LABELS = SERVICE_OPTION_NAMES.map(optionLabel);

export function* optionViolations(container: ContainerSpec): Violations {
  for (const label of Object.keys(container.labels)) {
    if (label.startsWith(OPTION_LABEL_PREFIX)) yield* attempt(checkKnown, label);
  }
  const limit = ENGINE_LIMITS.devices;
  for (const name of activeOptions(container)) {
    const values = optionValues(container.labels, name);
    yield* amountOver(limit, optionLabel(name), values.length);
    for (const value of values.slice(0, limit.max)) yield* attempt(checkLabel, name, value);
  }
  if (activeOptions(container).includes('api-socket')) yield* socketMountViolations(container);
}

/** A tmpfs above the socket's path is allowed: the engine copies the link into it. */
function* socketMountViolations({ mounts }: ContainerSpec): Violations {
  for (const { target, type } of mounts) {
    const path = posix.resolve('/', target);
    const isAbove = DOCKER_SOCKET_PARENTS.includes(path) && type !== MountType.TMPFS;
    if (!isAbove && ![DOCKER_SOCKET, '/run/docker.sock', API_SOCKET_DIR].includes(path)) continue;
    const message = `the mount at ${path} would hide the socket of the option api-socket`;
    yield violation(invalid(message, 'Remove the mount.'));
  }
}

export function* networkModeViolations(spec: ServiceSpec): Violations {
  const container = containerOf(spec);
  if (!container || !activeOptions(container).includes('network-mode')) return;
  if (!spec.networks.length && !spec.task?.networks.length && !spec.endpoint?.ports.length) return;
  const message = 'a service with network-mode none cannot have networks or published ports';
  yield violation(invalid(message, 'Remove them, or remove the option.'));
}

/** The option labels that have no effect. */
export function* optionWarnings(spec: ServiceSpec): Iterable<string> {
  for (const name of optionsIn(spec.annotations?.labels ?? {})) {
    yield `The service label ${optionLabel(name)} is ignored: set it as a container label`;
  }
  const container = containerOf(spec);
  if (!container) return;
  for (const name of disabledOptions(container)) {
    yield `The container label ${optionLabel(name)} is ignored: an older release stored it. To enable it, remove it and then add it again`;
  }
  const active = activeOptions(container);
  const value = (name: ServiceOptionName) =>
    active.includes(name) ? optionValues(container.labels, name).join() : '';
  if (value('shm-size') && ['host', 'none'].includes(value('ipc'))) {
    yield `The option shm-size is ignored: with ipc=${value('ipc')}, tasks have no /dev/shm of their own`;
  }
  if (value('uts') && (container.hostname || value('domainname'))) {
    yield "The hostname and domain name are ignored: with uts=host, tasks have the node's";
  }
  if (spec.task?.resources?.limits?.nanoCpus && (value('cpu-quota') || value('cpu-period'))) {
    yield 'The options cpu-quota and cpu-period are ignored: the CPU limit sets both';
  }
}

export function disabledOptions({ labels, enabledOptions }: ContainerSpec): ServiceOptionName[] {
  return optionsIn(labels).filter((name) => !enabledOptions.includes(name));
}

function checkKnown(label: string): void {
  if (LABELS.includes(label)) return;
  const meant = closestWord(label.slice(OPTION_LABEL_PREFIX.length), SERVICE_OPTION_NAMES);
  const hint = meant
    ? `Did you mean ${optionLabel(meant as ServiceOptionName)}?`
    : `The options are ${SERVICE_OPTION_NAMES.join(', ')}.`;
  const message = `the container label ${JSON.stringify(label)} names no service option`;
  throw invalid(message, hint);
}

function checkLabel(name: ServiceOptionName, value: string): void {
  about(`container label ${optionLabel(name)}`, () => checkOptionValue(name, value));
}
