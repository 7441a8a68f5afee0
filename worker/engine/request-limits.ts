import { invalid } from '../../common/base/errors.ts';
import { ENGINE_LIMITS as LIMITS } from '../../common/limits/engine.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { checkConfigSize, type EntryLimits } from '../runtime/config-size.ts';
import { CONFIG_ENTRY_LIMITS } from '../runtime/image/store/image-limits.ts';
import { portBindings } from './record/network-plan.ts';
import type { ContainerConfig, ContainerCreateBody, ExecConfig, HostConfig } from './types.ts';

/*
 * Limits are checked when a request arrives, never on a stored container: one that is older than a
 * limit still loads, runs and can be removed. Everything here throws SWM_INVALID_ARGUMENT.
 */

const ENTRY_LIMITS: EntryLimits = {
  ...CONFIG_ENTRY_LIMITS,
  'HostConfig.Binds': LIMITS.mounts,
  'HostConfig.BlkioDeviceReadBps': LIMITS.devices,
  'HostConfig.BlkioDeviceReadIOps': LIMITS.devices,
  'HostConfig.BlkioDeviceWriteBps': LIMITS.devices,
  'HostConfig.BlkioDeviceWriteIOps': LIMITS.devices,
  'HostConfig.BlkioWeightDevice': LIMITS.devices,
  'HostConfig.DeviceRequests': LIMITS.devices,
  'HostConfig.Devices': LIMITS.devices,
  'HostConfig.Links': LIMITS.links,
  'HostConfig.MaskedPaths': LIMITS.mounts,
  'HostConfig.Mounts': LIMITS.mounts,
  'HostConfig.PortBindings': LIMITS.portBindings,
  'HostConfig.ReadonlyPaths': LIMITS.mounts,
  'HostConfig.Tmpfs': LIMITS.mounts,
  'HostConfig.VolumesFrom': LIMITS.volumesFrom,
  'NetworkingConfig.EndpointsConfig': LIMITS.networks,
};

/** Checks a create or update request, before any other work is done on it. */
export function checkRequestLimits(body: Partial<ContainerCreateBody>): void {
  checkConfigSize('container', body, ENTRY_LIMITS);
  const { ConsoleSize, LogConfig } = body.HostConfig ?? {};
  checkConsoleSize('HostConfig.ConsoleSize', ConsoleSize);
  const logFiles = Number(LogConfig?.Config?.['max-file']) || 0;
  checkLimit(LIMITS.logFiles, 'HostConfig.LogConfig.Config.max-file', logFiles);
}

/** Checks a container's configuration after merging in its image's defaults. */
export function checkMergedLimits(config: ContainerConfig, host: HostConfig): void {
  checkConfigSize('container with its image', config, CONFIG_ENTRY_LIMITS);
  checkLimit(LIMITS.portBindings, 'HostConfig.PortBindings', portBindings(config, host).length);
  checkProcess(config);
  checkArguments('Entrypoint', config.Entrypoint);
  checkArguments('Healthcheck.Test', config.Healthcheck?.Test);
  checkLimit(LIMITS.duration, 'StopTimeout', config.StopTimeout ?? 0);
  for (const key of ['Interval', 'Timeout', 'StartPeriod', 'StartInterval'] as const) {
    checkLimit(LIMITS.duration, `Healthcheck.${key}`, (config.Healthcheck?.[key] ?? 0) / 1e9);
  }
}

export function checkExecLimits(config: ExecConfig): void {
  checkConfigSize('exec', config, CONFIG_ENTRY_LIMITS);
  checkProcess(config);
  checkConsoleSize('ConsoleSize', config.ConsoleSize);
}

export function checkConsoleSize(field: string, size: readonly number[] | undefined): void {
  for (const side of size ?? []) checkTerminalSize(field, side);
}

export function checkTerminalSize(field: string, size: number): void {
  if (size < 0) {
    throw invalid(`${field}: terminal size cannot be negative, found ${size}`);
  }
  checkLimit(LIMITS.terminalSize, field, size);
}

export function checkPath(field: string, path: string): void {
  checkLimit(LIMITS.path, field, Buffer.byteLength(path));
  for (const name of path.split('/')) {
    checkLimit(LIMITS.pathComponent, field, Buffer.byteLength(name));
  }
}

function checkProcess({ Cmd, Env, WorkingDir }: ContainerConfig | ExecConfig): void {
  checkArguments('Cmd', Cmd);
  checkArguments('Env', Env);
  checkPath('WorkingDir', WorkingDir ?? '');
}

function checkArguments(field: string, list: readonly string[] | null | undefined): void {
  for (const [index, text] of (list ?? []).entries()) {
    checkLimit(LIMITS.argument, `${field}[${index}]`, Buffer.byteLength(text));
  }
}
