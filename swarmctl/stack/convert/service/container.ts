import { resolve } from 'node:path';
import type {
  ContainerSpec,
  Healthcheck,
  Ulimit,
} from '../../../../common/api/docker/service-spec.ts';
import { compact } from '../../../../common/base/compact.ts';
import { isSwarmError } from '../../../../common/base/errors.ts';
import { checkDns, checkSysctls } from '../../../../common/docker/containers/names.ts';
import { parseSeccompProfile } from '../../../../common/docker/containers/seccomp-parser.ts';
import { decodeText } from '../../../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../../../common/limits/config-file.ts';
import { withOption } from '../../../../common/workloads/options/labels.ts';
import { expandTemplate, sampleScope } from '../../../../common/workloads/tasks/template.ts';
import type * as Compose from '../../../compose/project.ts';
import type { Mapping } from '../../../compose/project.ts';
import { withSecurityOption } from '../../../service/spec/security.ts';
import { hostLine } from '../../../service/spec/values.ts';
import { normalizedImage, writtenImage } from '../images.ts';
import type { Report } from '../report.ts';
import { type ServiceScope, stackLabels } from '../scope.ts';
import { nonEmpty, sortedBy } from '../values.ts';
import { withContainerOptions } from './container-options.ts';

type Security = Pick<ContainerSpec, 'Labels' | 'Privileges' | 'CapabilityAdd' | 'CapabilityDrop'>;

/** A template that names the task's data, or escapes its braces. */
const MEANT_FOR_SWARM = /\.(Service|Node|Task)\b|["`]\{\{/;

/** Everything but mounts, secrets and configs. */
export function convertContainer(
  scope: ServiceScope,
  Image: string,
  ownLabels: Compose.Mapping,
): ContainerSpec {
  const { service, report } = scope;
  const { command, entrypoint } = service;
  if (command?.length === 0 && !entrypoint) {
    report.at('command').warn("the image's command still applies: set `entrypoint` to drop it");
  }
  report.at('sysctls').attempt(() => checkSysctls(service.sysctls ?? {}));
  const labels = stackLabels(scope.stack, { ...service.labels, ...ownLabels });
  return compact({
    Image,
    // One empty word clears the image's entrypoint.
    Command: entrypoint?.length === 0 ? [''] : entrypoint,
    Args: nonEmpty(command),
    Hostname: service.hostname || undefined,
    Env: nonEmpty(environment(scope, service.environment, report)),
    Dir: service.working_dir || undefined,
    User: service.user || undefined,
    Groups: nonEmpty(service.group_add),
    Init: service.init,
    TTY: service.tty || undefined,
    OpenStdin: service.stdin_open || undefined,
    ReadOnly: service.read_only || undefined,
    StopSignal: service.stop_signal || undefined,
    StopGracePeriod: service.stop_grace_period,
    Healthcheck: service.healthcheck && healthcheck(service.healthcheck),
    Hosts: report.at('extra_hosts').attempt(() => nonEmpty(service.extra_hosts?.map(hostLine))),
    DNSConfig: dnsConfig(scope),
    Sysctls: nonEmpty(service.sysctls),
    Ulimits: nonEmpty(ulimits(service.ulimits)),
    OomScoreAdj: service.oom_score_adj || undefined,
    ...convertSecurity(scope, withContainerOptions(scope, labels)),
  });
}

/** The managers add the service's networks, mounts, secrets and configs, and its image if none is set. */
export function convertPreStart(scope: ServiceScope, container: ContainerSpec): ContainerSpec[] {
  const { service, report } = scope;
  return (service.pre_start ?? []).map((step, index) => {
    const at = report.at('pre_start', index);
    const ownImage = step.image === writtenImage(scope) ? undefined : step.image;
    const own = environment(scope, step.environment, at);
    const inherited = (container.Env ?? []).filter(
      (entry) => !Object.hasOwn(step.environment ?? {}, entry.replace(/=.*/s, '')),
    );
    return compact({
      Image: ownImage ? normalizedImage(ownImage, at) : '',
      Args: nonEmpty(step.command),
      Env: nonEmpty([...inherited, ...own].sort()),
      User: step.user || (ownImage ? undefined : container.User),
      Dir: step.working_dir || container.Dir,
      Labels: step.privileged ? withOption({}, 'privileged', ['true']) : undefined,
      Hosts: container.Hosts,
      DNSConfig: container.DNSConfig,
    });
  });
}

export function ulimits(limits: Compose.Ulimits = {}): Ulimit[] {
  const list = Object.entries(limits).map(([Name, limit]) =>
    typeof limit === 'number'
      ? { Name, Soft: limit, Hard: limit }
      : { Name, Soft: limit.soft, Hard: limit.hard },
  );
  return sortedBy(list, ({ Name }) => Name);
}

function environment(
  scope: ServiceScope,
  variables: Compose.Variables = {},
  report: Report,
): string[] {
  const entries = Object.entries(variables).map(([name, value]) => {
    if (value === null) return name;
    if (isTaskTemplate(scope, value)) {
      if (value.includes('{{') && !MEANT_FOR_SWARM.test(value))
        report
          .at('environment', name)
          .warn('expanded as a task template: write {{"{{"}} for a literal {{');
      return `${name}=${value}`;
    }
    report.at('environment', name).warn('passed literally: it is not a valid task template');
    return `${name}=${value.replaceAll('{{', '{{"{{"}}')}`;
  });
  return entries.sort();
}

/** Swarm expands `{{…}}` in the environment. Compose does not, so it may be the application's syntax. */
function isTaskTemplate({ name, service, stack }: ServiceScope, value: string): boolean {
  if (!value.includes('{{')) return true;
  try {
    expandTemplate(
      value,
      sampleScope({ name, labels: stackLabels(stack, service.deploy?.labels) }),
    );
    return true;
  } catch (error) {
    if (isSwarmError(error)) return false;
    throw error;
  }
}

function healthcheck(check: Compose.Healthcheck): Healthcheck {
  if (check.disable) return { Test: ['NONE'] };
  return compact({
    Test: check.test,
    Interval: check.interval,
    Timeout: check.timeout,
    Retries: check.retries,
    StartPeriod: check.start_period,
    StartInterval: check.start_interval,
  });
}

function dnsConfig({ service, report }: ServiceScope): ContainerSpec['DNSConfig'] {
  const { dns: nameservers = [], dns_search: search = [], dns_opt: options = [] } = service;
  report.at('dns').attempt(() => checkDns({ nameservers, search, options }));
  return nonEmpty(
    compact({
      Nameservers: nonEmpty(nameservers),
      Search: nonEmpty(search),
      Options: nonEmpty(options),
    }),
  );
}

/** Some security options are container labels, so the result has `Labels` with those added. */
function convertSecurity(scope: ServiceScope, Labels: Mapping): Security {
  const { cap_add, cap_drop, security_opt = [] } = scope.service;
  const added = capabilities(cap_add);
  let security: Security = {
    Labels,
    // Never absent, as with `docker stack deploy`.
    Privileges: {},
    CapabilityAdd: nonEmpty(added),
    CapabilityDrop: nonEmpty(capabilities(cap_drop).filter((name) => !added.includes(name))),
  };
  for (const [index, option] of security_opt.entries()) {
    const report = scope.report.at('security_opt', index);
    security =
      report.attempt(() => withSecurityOption(security, withProfile(scope, option))) ?? security;
  }
  return security;
}

/** In the normal form that Docker's CLI sends. */
function capabilities(names: readonly string[] = []): string[] {
  const upper = names.map((name) => name.trim().toUpperCase());
  if (upper.includes('ALL')) return ['ALL'];
  return [...new Set(upper.map((name) => name.replace(/^(CAP_)?/, 'CAP_')))].sort();
}

/** A seccomp profile is named by its file, and sent as its text. */
function withProfile({ stack: { files, loaded } }: ServiceScope, option: string): string {
  const [, file] = /^seccomp[=:](?!(?:unconfined|builtin)$)(.+)$/.exec(option) ?? [];
  if (!file) return option;
  const bytes = files.read(resolve(loaded.directory, file), CONFIG_FILE_LIMITS.clientFile.max);
  // Decoding would change the line ends in a deployed spec, and so restart its tasks.
  const profile = /^\s*\{[^\0]/.test(bytes.toString('latin1')) ? `${bytes}` : decodeText(bytes);
  parseSeccompProfile(profile);
  return `seccomp=${profile}`;
}
