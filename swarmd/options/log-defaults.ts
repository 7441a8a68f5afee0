import { errorMessage, invalid } from '../../common/base/errors.ts';
import { checkLogConfig, type LogConfig } from '../../common/docker/logs/log-config.ts';
import type { DaemonOptions } from './options.ts';

/** The node's default log driver. Throws SWM_INVALID_ARGUMENT if the options do not fit it. */
export function logDefaults({ logDriver, logOpt }: DaemonOptions): LogConfig {
  const pairs = logOpt.map((pair) => pair.split(/=(.*)/s, 2));
  const config = { name: logDriver, options: Object.fromEntries(pairs) };
  try {
    checkLogConfig(config);
  } catch (error) {
    throw invalid(`log-opt: ${errorMessage(error)}`);
  }
  return config;
}
