import { invalid, isSwarmError } from '../../base/errors.ts';
import { ENGINE_LIMITS } from '../../limits/engine.ts';
import { checkLimit } from '../../limits/limit.ts';
import { ATTRIBUTE_OPTIONS, type LogSource, logAttributes, SAMPLE_SOURCE } from './attributes.ts';
import { COLLECTOR_DRIVERS, type CollectorSettings } from './collector-options.ts';
import { type LogOptionValues, OptionReader } from './option-reader.ts';

export const DEFAULT_LOG_DRIVER = 'json-file';
/** The drivers that nodes announce. Every node also has `none`. */
export const LOG_DRIVERS = [DEFAULT_LOG_DRIVER, 'local', ...COLLECTOR_DRIVERS.keys()].sort();

export interface LogConfig {
  /** '' is the default. */
  readonly name: string;
  readonly options: LogOptionValues;
}

export interface LogFileSettings {
  readonly maxBytes: number;
  /** Includes the current file. */
  readonly maxFiles: number;
  /** Rotated files are gzipped. */
  readonly compress?: boolean;
  /** Set in non-blocking mode: the output that may wait for a stalled disk before lines are dropped. */
  readonly bufferBytes?: number | undefined;
}

export interface LogSettings {
  readonly driver: string;
  readonly file: LogFileSettings;
  readonly collector: CollectorSettings | undefined;
  /** By option. */
  readonly warnings: ReadonlyMap<string, string>;
}

const MIB = 1024 * 1024;
/** Docker's default is unlimited, which can fill the node's disk. */
const DEFAULT_MAX_BYTES = 20 * MIB;
const DEFAULT_MAX_FILES = 5;
/** Release 0.1.0 accepted any value for these, so stored containers and services may have any. */
const ONCE_UNCHECKED = ['compress', 'mode', 'max-buffer-size'];
const CACHE_OPTIONS = ['cache-max-size', 'cache-max-file', 'cache-compress', 'cache-disabled'];

/** Undefined for `none`. Throws SWM_INVALID_ARGUMENT for an unknown driver or a bad option. */
export function parseLogConfig({ name, options: values }: LogConfig): LogSettings | undefined {
  if (name === 'none') return undefined;
  const driver = name || DEFAULT_LOG_DRIVER;
  if (!LOG_DRIVERS.includes(driver)) {
    const message = `logger: no log driver named '${driver}' is registered`;
    throw invalid(message, `The log drivers are ${LOG_DRIVERS.join(', ')} and none.`);
  }
  const options = new OptionReader(values);
  for (const key of ATTRIBUTE_OPTIONS) options.text(key);
  const collector = COLLECTOR_DRIVERS.get(driver)?.(options);
  if (!collector) {
    for (const key of CACHE_OPTIONS) options.ignore(key, `the ${driver} driver has no cache`);
  } else if (options.boolean('cache-disabled')) {
    options.ignore('cache-disabled', 'lines wait in the cache until they are delivered');
  }
  const file = {
    ...rotation(options, collector ? 'cache-' : ''),
    bufferBytes: bufferBytes(options, collector !== undefined),
  };
  options.refuseUnknown(driver);
  return { driver, file, collector, warnings: options.warnings };
}

/** `parseLogConfig` for a stored container or service: skips bad values that a release accepted. */
export function parseStoredLogConfig(config: LogConfig): LogSettings | undefined {
  const isUsable = ([key, value]: [string, string]) =>
    !ONCE_UNCHECKED.includes(key) || isValidLogConfig({ name: '', options: { [key]: value } });
  const options = Object.fromEntries(Object.entries(config.options).filter(isUsable));
  return parseLogConfig({ ...config, options });
}

/** Validates a new configuration completely, and returns its warnings by option. */
export function checkLogConfig(
  config: LogConfig,
  labels: LogSource['labels'] = {},
): ReadonlyMap<string, string> {
  const settings = parseLogConfig(config);
  if (!settings) return new Map();
  const field = `log option ${settings.collector ? 'cache-' : ''}max-file`;
  checkLimit(ENGINE_LIMITS.logFiles, field, settings.file.maxFiles);
  logAttributes(config.options, { ...SAMPLE_SOURCE, labels });
  return settings.warnings;
}

export function isValidLogConfig(config: LogConfig, labels: LogSource['labels'] = {}): boolean {
  try {
    checkLogConfig(config, labels);
    return true;
  } catch (error) {
    if (isSwarmError(error)) return false;
    throw error;
  }
}

/** As in Docker, default options apply to the default driver, and those of the cache to any. */
export function withLogDefaults(config: LogConfig, defaults: LogConfig): LogConfig {
  const defaultName = defaults.name || DEFAULT_LOG_DRIVER;
  const name = config.name || defaultName;
  const inherited = Object.entries(defaults.options).filter(
    ([key]) => name === defaultName || (COLLECTOR_DRIVERS.has(name) && CACHE_OPTIONS.includes(key)),
  );
  return { name, options: { ...Object.fromEntries(inherited), ...config.options } };
}

function rotation(options: OptionReader, prefix: string): LogFileSettings {
  const maxBytes = options.size(`${prefix}max-size`) ?? DEFAULT_MAX_BYTES;
  const maxFiles = options.integer(`${prefix}max-file`, 1) ?? DEFAULT_MAX_FILES;
  const compress = options.boolean(`${prefix}compress`) ?? false;
  if (compress && (maxFiles === 1 || !Number.isFinite(maxBytes))) {
    options.ignore(`${prefix}compress`, 'only rotated files are compressed, and none is kept');
  }
  return { maxBytes, maxFiles, compress };
}

function bufferBytes(options: OptionReader, hasCollector: boolean): number | undefined {
  const mode = options.oneOf('mode', ['blocking', 'non-blocking']);
  const bytes = options.size('max-buffer-size') ?? MIB;
  checkLimit(ENGINE_LIMITS.logBuffer, 'log option max-buffer-size', bytes);
  if (mode === 'non-blocking') return bytes;
  options.ignore('max-buffer-size', 'it requires mode=non-blocking');
  if (hasCollector) options.ignore('mode', 'a container never waits for its collector');
  return undefined;
}
