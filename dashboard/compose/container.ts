// The keys of a service that describe its container.
import type {
  ContainerSpec,
  Healthcheck,
  Privileges,
} from '../../common/api/docker/service-spec.ts';
import { duration, type Mapping, userLabels } from './values.ts';

export function containerOf(container: ContainerSpec): Mapping {
  const { Command, DNSConfig, Hosts = [], Ulimits = [] } = container;
  return {
    image: container.Image || undefined,
    entrypoint: Command,
    command: container.Args,
    environment: environmentOf(container.Env),
    working_dir: container.Dir,
    user: container.User,
    group_add: container.Groups,
    hostname: container.Hostname,
    init: container.Init,
    tty: container.TTY || undefined,
    stdin_open: container.OpenStdin || undefined,
    read_only: container.ReadOnly || undefined,
    stop_signal: container.StopSignal,
    stop_grace_period: duration(container.StopGracePeriod),
    healthcheck: container.Healthcheck && healthcheckOf(container.Healthcheck),
    extra_hosts: Hosts.flatMap((line) => {
      const [address, ...names] = line.split(/\s+/);
      return names.map((name) => `${name}=${address}`);
    }),
    dns: DNSConfig?.Nameservers,
    dns_search: DNSConfig?.Search,
    dns_opt: DNSConfig?.Options,
    sysctls: container.Sysctls,
    ulimits: Object.fromEntries(
      Ulimits.map(({ Name, Soft, Hard }) => [Name, { soft: Soft, hard: Hard }]),
    ),
    oom_score_adj: container.OomScoreAdj || undefined,
    cap_add: container.CapabilityAdd,
    cap_drop: container.CapabilityDrop,
    security_opt: securityOptions(container.Privileges),
    labels: userLabels(container.Labels),
  };
}

export function environmentOf(entries: readonly string[] = []): Mapping {
  return Object.fromEntries(
    entries.map((entry) => {
      const [name, value = null] = entry.split(/=(.*)/s);
      return [name, value];
    }),
  );
}

function healthcheckOf(check: Healthcheck): Mapping {
  if (check.Test?.[0] === 'NONE') return { disable: true };
  return {
    test: check.Test,
    interval: duration(check.Interval),
    timeout: duration(check.Timeout),
    retries: check.Retries,
    start_period: duration(check.StartPeriod),
    start_interval: duration(check.StartInterval),
  };
}

function securityOptions(privileges: Privileges = {}): string[] {
  const { NoNewPrivileges, Seccomp, AppArmor, SELinuxContext } = privileges;
  const { Disable, ...context } = SELinuxContext ?? {};
  const seccomp = { default: 'builtin', custom: '(custom profile)' }[Seccomp?.Mode ?? ''];
  return [
    NoNewPrivileges && 'no-new-privileges',
    Seccomp?.Mode && `seccomp=${seccomp ?? Seccomp.Mode}`,
    AppArmor?.Mode && `apparmor=${AppArmor.Mode === 'disabled' ? 'unconfined' : 'docker-default'}`,
    Disable && 'label=disable',
    ...Object.entries(context).map(
      ([key, value]) => value && `label=${key.toLowerCase()}:${value}`,
    ),
  ].filter((option): option is string => Boolean(option));
}
