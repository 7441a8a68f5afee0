import { hostname } from 'node:os';
import {
  type LogAttributes,
  type LogSource,
  logAttributes,
} from '../../../common/docker/logs/attributes.ts';
import {
  checkLogConfig,
  isValidLogConfig,
  type LogConfig,
  type LogSettings,
  parseStoredLogConfig,
  withLogDefaults,
} from '../../../common/docker/logs/log-config.ts';
import type { ContainerRecord } from '../record/record.ts';
import type { HostConfig } from '../types.ts';

type Logged = Pick<
  ContainerRecord,
  'config' | 'createdAt' | 'hostConfig' | 'id' | 'imageId' | 'name'
>;

function logConfigOf({ LogConfig }: HostConfig): LogConfig {
  return { name: LogConfig?.Type ?? '', options: LogConfig?.Config ?? {} };
}

/** Undefined for `none`. Throws SWM_INVALID_ARGUMENT for an unknown driver or a bad option. */
export function logSettings(host: HostConfig): LogSettings | undefined {
  return parseStoredLogConfig(logConfigOf(host));
}

/** The `LogConfig` of a new container, with the node's defaults, and warnings for its own options. */
export function resolveLogConfig(
  host: HostConfig,
  defaults: LogConfig,
  { isTask, labels }: { isTask: boolean; labels: Readonly<Record<string, string>> },
): { LogConfig: NonNullable<HostConfig['LogConfig']>; warnings: string[] } {
  const own = logConfigOf(host);
  let config = withLogDefaults(own, defaults);
  const warnings: string[] = [];
  if (!isTask) {
    const all = [...checkLogConfig(config, labels)];
    warnings.push(...all.filter(([key]) => key in own.options).map(([, warning]) => warning));
  } else if (!own.name && !isValidLogConfig(config, labels)) {
    // No manager can check options without a driver against each node's default.
    config = withLogDefaults({ name: '', options: {} }, defaults);
    warnings.push(`The log options do not fit this node's ${config.name} driver and are ignored.`);
  }
  return { LogConfig: { Type: config.name, Config: config.options }, warnings };
}

export function logSource({ config, createdAt, id, imageId, name }: Logged): LogSource {
  return {
    id,
    name,
    imageId,
    createdAt,
    imageName: config.Image,
    command: [config.Entrypoint ?? [], config.Cmd ?? []].flat(),
    env: config.Env ?? [],
    labels: config.Labels ?? {},
    hostname: hostname(),
  };
}

/** Throws SWM_INVALID_ARGUMENT for an invalid option. */
export function attributesOf(record: Logged): LogAttributes {
  return logAttributes(logConfigOf(record.hostConfig).options, logSource(record));
}

/** The attributes that `--details` adds to each line, and json-file stores as `attrs`. */
export function logDetails(record: Logged): Record<string, string> {
  return detailsOf(attributesOf(record));
}

export function detailsOf({ extra, tag }: LogAttributes): Record<string, string> {
  return tag ? { ...extra, tag } : extra;
}
