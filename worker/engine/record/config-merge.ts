import { posix } from 'node:path';
import { SwarmError } from '../../../common/base/errors.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { PORT_MAX } from '../../../common/net/port.ts';
import type { ContainerConfig, HealthcheckConfig } from '../types.ts';

/**
 * Merges a container's configuration over its image's. A command alone keeps the image's
 * entrypoint; a custom entrypoint drops the image's command. Throws SWM_INVALID_ARGUMENT if no
 * command remains.
 */
export function mergeConfig(
  own: ContainerConfig,
  image: Partial<ContainerConfig>,
): ContainerConfig {
  const ownEntrypoint = own.Entrypoint ?? [];
  // `--entrypoint ""` arrives as one empty string and clears the image's entrypoint.
  const cleared = ownEntrypoint.length === 1 && ownEntrypoint[0] === '';
  const keepsEntrypoint = ownEntrypoint.length === 0;
  const ownCommand = own.Cmd ?? [];
  const entrypoint = cleared ? [] : keepsEntrypoint ? (image.Entrypoint ?? []) : ownEntrypoint;
  const command = ownCommand.length > 0 ? ownCommand : keepsEntrypoint ? (image.Cmd ?? []) : [];
  if (entrypoint.length + command.length === 0) {
    throw new SwarmError('SWM_INVALID_ARGUMENT', 'no command specified');
  }
  const healthcheck = mergeHealthcheck(own.Healthcheck, image.Healthcheck);
  const stopSignal = own.StopSignal || image.StopSignal;
  return {
    ...own,
    User: own.User || image.User || '',
    ExposedPorts: eachPort({ ...image.ExposedPorts, ...own.ExposedPorts }),
    Env: mergeEnvironment(image.Env ?? [], own.Env ?? []),
    Cmd: command,
    Entrypoint: entrypoint.length > 0 ? [...entrypoint] : null,
    Volumes: { ...image.Volumes, ...own.Volumes },
    WorkingDir: cleanDirectory(own.WorkingDir ?? '') || image.WorkingDir || '',
    Labels: { ...image.Labels, ...own.Labels },
    ...(stopSignal ? { StopSignal: stopSignal } : {}),
    ...(healthcheck ? { Healthcheck: healthcheck } : {}),
  };
}

/** A relative path stays as given, for the error that `validate` reports. */
const cleanDirectory = (path: string) => (posix.isAbsolute(path) ? posix.resolve(path) : path);

/** Expands ranges: images not built by Docker may expose `7000-7002/tcp` as one entry. */
function eachPort(exposed: Record<string, object>): Record<string, object> {
  let total = 0;
  const specs = Object.keys(exposed).flatMap((spec) => {
    const [, first, last, protocol] = /^(\d+)-(\d+)(\/\w{1,4})?$/.exec(spec) ?? [];
    const count = Number(last) - Number(first) + 1;
    const isRange = count >= 1 && Number(last) <= PORT_MAX;
    total += isRange ? count : 1;
    checkLimit(ENGINE_LIMITS.exposedPorts, 'ExposedPorts', total);
    if (!isRange) return [spec];
    return Array.from({ length: count }, (_, i) => `${Number(first) + i}${protocol ?? '/tcp'}`);
  });
  return Object.fromEntries(specs.map((spec) => [spec, {}]));
}

/** The container's variables, followed by the image's that it does not override. */
function mergeEnvironment(image: readonly string[], own: readonly string[]): string[] {
  const name = (entry: string) => entry.split('=', 1)[0] as string;
  const set = new Set(own.map(name));
  return [...own, ...image.filter((entry) => !set.has(name(entry)))];
}

function mergeHealthcheck(
  own: HealthcheckConfig | null | undefined,
  image: HealthcheckConfig | null | undefined,
): HealthcheckConfig | undefined {
  if (!own) return image ?? undefined;
  if (!image) return own;
  const test = own.Test && own.Test.length > 0 ? own.Test : image.Test;
  return {
    ...(test ? { Test: test } : {}),
    Interval: own.Interval || image.Interval || 0,
    Timeout: own.Timeout || image.Timeout || 0,
    StartPeriod: own.StartPeriod || image.StartPeriod || 0,
    StartInterval: own.StartInterval || image.StartInterval || 0,
    Retries: own.Retries || image.Retries || 0,
  };
}
