import { invalid } from '../../../../common/base/errors.ts';
import { checkCgroupParent } from '../../../../common/docker/containers/cgroup-options.ts';
import {
  checkDns,
  checkExtraHost,
  checkHostname,
  checkSysctls,
} from '../../../../common/docker/containers/names.ts';
import { logAttributes, SAMPLE_SOURCE } from '../../../../common/docker/logs/attributes.ts';
import { signalNumber } from '../../../runtime/system/signals.ts';
import { logSettings } from '../../logs/settings.ts';
import { checkNetworkMode, portBindings, sandboxMode } from '../../record/network-plan.ts';
import { sharedWith } from '../../record/shared-namespaces.ts';
import type { ContainerConfig, HostConfig } from '../../types.ts';
import { checkBlockLimits } from '../spec/block-limits.ts';
import { checkResources, type Machine } from './resources.ts';

const HEALTH_MIN_NS = 1e6;
const DEVICE_ACCESS = /^[rwm]{0,3}$/;
const IPC_MODES = ['', 'host', 'none', 'private', 'shareable'];
const RESTART_POLICIES = ['', 'no', 'always', 'on-failure', 'unless-stopped'];

/** Rejects what Docker rejects at creation. Throws SWM_INVALID_ARGUMENT with Docker's wording. */
export function validate(config: ContainerConfig, host: HostConfig, machine: Machine): void {
  if (config.StopSignal) signalNumber(config.StopSignal);
  if (config.WorkingDir && !config.WorkingDir.startsWith('/')) {
    throw invalid(
      `the working directory '${config.WorkingDir}' is invalid, it needs to be an absolute path`,
    );
  }
  for (const entry of config.Env ?? []) {
    if (entry.startsWith('=') || entry === '')
      throw invalid(`invalid environment variable: ${entry}`);
  }
  const { VolumeDriver = '' } = host;
  if (!['', 'local'].includes(VolumeDriver)) {
    throw invalid(
      `error looking up volume plugin ${VolumeDriver}: only the "local" driver is supported`,
    );
  }
  if (Object.hasOwn(host.Annotations ?? {}, '')) {
    throw invalid('invalid Annotations: the empty string is not permitted as an annotation key');
  }
  checkNames(config, host);
  checkHealth(config);
  checkRestartPolicy(host);
  checkDevices(host);
  checkResources(host, machine);
  checkBlockLimits(host);
  checkNamespaces(host);
  checkNetworkMode(config, host);
  portBindings(config, host);
  if (logSettings(host)) {
    logAttributes(host.LogConfig?.Config ?? {}, { ...SAMPLE_SOURCE, labels: config.Labels ?? {} });
  }
  for (const { Name, Soft, Hard } of host.Ulimits ?? []) {
    if (Hard !== -1 && (Soft > Hard || Soft === -1)) {
      throw invalid(
        `ulimit soft limit must be less than or equal to hard limit: ${Soft} > ${Hard} (${Name})`,
      );
    }
  }
}

function checkNamespaces(host: HostConfig): void {
  const { CgroupnsMode = '', CgroupParent, IpcMode = '', PidMode = '', UTSMode = '' } = host;
  const isKnown = (mode: string, known: string[]) =>
    known.includes(mode) || sharedWith(mode) !== undefined;
  if (!isKnown(IpcMode, IPC_MODES)) throw invalid(`invalid IPC mode: ${IpcMode}`);
  if (!isKnown(PidMode, ['', 'host'])) throw invalid(`invalid PID mode: ${PidMode}`);
  if (!['', 'host'].includes(UTSMode)) throw invalid(`invalid UTS mode: ${UTSMode}`);
  if (!['', 'host', 'private'].includes(CgroupnsMode)) {
    throw invalid(`invalid cgroup namespace mode: ${CgroupnsMode}`);
  }
  if (CgroupParent) checkCgroupParent(CgroupParent);
}

function checkNames(config: ContainerConfig, host: HostConfig): void {
  const { Dns, DnsOptions, DnsSearch, ExtraHosts, Sysctls } = host;
  checkHostname(config.Hostname ?? '');
  checkHostname(config.Domainname ?? '');
  checkDns({ nameservers: Dns ?? [], search: DnsSearch ?? [], options: DnsOptions ?? [] });
  for (const entry of ExtraHosts ?? []) {
    const [name = '', ...address] = entry.split(':');
    checkExtraHost(name, address.join(':'));
  }
  checkSysctls(Sysctls ?? {});
  const ofNetwork = Object.keys(Sysctls ?? {}).find((key) => /^net[./]/.test(key));
  if (ofNetwork && sandboxMode(host) === 'host') {
    throw invalid(`sysctl '${ofNetwork}' not allowed in host network namespace`);
  }
}

/**
 * Also applies to an image's health check, which could otherwise saturate the daemon with probes.
 */
function checkHealth({ Healthcheck }: ContainerConfig): void {
  for (const key of ['Interval', 'Timeout', 'StartPeriod', 'StartInterval'] as const) {
    const ns = Healthcheck?.[key] ?? 0;
    if (ns !== 0 && ns < HEALTH_MIN_NS) {
      throw invalid(`${key} in Healthcheck cannot be less than 1ms`);
    }
  }
  if ((Healthcheck?.Retries ?? 0) < 0) throw invalid('Retries in Healthcheck cannot be negative');
}

function checkDevices({ Devices }: HostConfig): void {
  for (const { PathOnHost = '', PathInContainer = '', CgroupPermissions = '' } of Devices ?? []) {
    for (const path of [PathOnHost, PathInContainer || PathOnHost]) {
      if (!path.startsWith('/')) throw invalid(`invalid device: ${path} is not an absolute path`);
    }
    if (!DEVICE_ACCESS.test(CgroupPermissions)) {
      throw invalid(`invalid device ${PathOnHost}: bad mode specified: ${CgroupPermissions}`);
    }
  }
}

function checkRestartPolicy({ RestartPolicy, AutoRemove }: HostConfig): void {
  const { Name = '', MaximumRetryCount = 0 } = RestartPolicy ?? {};
  if (!RESTART_POLICIES.includes(Name)) {
    throw invalid(
      `invalid restart policy: unknown policy '${Name}'; use one of 'no', 'always', 'on-failure', or 'unless-stopped'`,
    );
  }
  if (MaximumRetryCount < 0) {
    throw invalid('invalid restart policy: maximum retry count cannot be negative');
  }
  if (MaximumRetryCount > 0 && Name !== 'on-failure') {
    throw invalid("invalid restart policy: maximum retry count can only be used with 'on-failure'");
  }
  if (AutoRemove && Name !== '' && Name !== 'no') {
    throw invalid("can't create 'AutoRemove' container with restart policy");
  }
}
