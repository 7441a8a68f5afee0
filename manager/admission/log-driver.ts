import {
  checkLogConfig,
  DEFAULT_LOG_DRIVER,
  isValidLogConfig,
  LOG_DRIVERS,
  parseLogConfig,
} from '../../common/docker/logs/log-config.ts';
import type { Driver } from '../../proto/gen/swarm/types.ts';
import { attempt, type Violations } from './violations.ts';

/** The sizes that nodes below feature level 2 can read. */
const WHOLE_SIZE = /^(-1|\s*\d+[kmg]?b?\s*)$/i;
/** The template fields that feature level 2 added to `tag`. */
const NEW_TAG_FIELD = /\{\{[^{}]*\.(Container|Hostname|Command)/;

/** Why no node could start a container with this log driver. */
export function* logDriverViolations(
  driver: Driver | undefined,
  labels: Readonly<Record<string, string>> = {},
): Violations {
  if (!driver) return;
  const { options } = driver;
  // Options without a driver go to each node's default driver, so they must fit some driver.
  const name =
    driver.name || LOG_DRIVERS.find((name) => isValidLogConfig({ name, options }, labels));
  yield* attempt((config) => checkLogConfig(config, labels), { name: name ?? '', options });
}

/** The options that have no effect. */
export function logDriverWarnings(driver: Driver | undefined): string[] {
  if (!driver?.name || !isValidLogConfig(driver)) return [];
  return [...(parseLogConfig(driver)?.warnings.values() ?? [])];
}

/** Nodes below feature level 2 announce only json-file. */
export function isNewLogDriver(driver: Driver | undefined): boolean {
  return driver?.name !== DEFAULT_LOG_DRIVER && LOG_DRIVERS.includes(driver?.name ?? '');
}

/** Nodes below feature level 2 would fail each task that has such an option. */
export function hasNewLogOption(driver: Driver | undefined): boolean {
  if (driver?.name !== DEFAULT_LOG_DRIVER) return false;
  const { 'max-size': size = '1', tag = '' } = driver.options;
  const hasCache = Object.keys(driver.options).some((key) => key.startsWith('cache-'));
  return hasCache || !WHOLE_SIZE.test(size) || NEW_TAG_FIELD.test(tag);
}
