import { isDeepStrictEqual } from 'node:util';
import { errorMessage, invalid } from '../../common/base/errors.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import { readTextFile, YAML } from '../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { ConfigFile } from './config-file.ts';
import { dashboardEndpoint } from './dashboard-options.ts';
import { logDefaults } from './log-defaults.ts';
import { createDaemonCommand, type DaemonOptions, DEFAULT_FILE, daemonOptions } from './options.ts';

/**
 * What the command line says, and where it says nothing the configuration file. Prints help, or what is
 * wrong with the command line, and ends the process where there is; throws SWM_INVALID_ARGUMENT for
 * what is wrong with the file.
 */
export function readOptions(argv: readonly string[], defaultFile = DEFAULT_FILE): DaemonOptions {
  const command = createDaemonCommand().parse(argv);
  const named = command.getOptionValue('config') as string | undefined;
  const path = named ?? defaultFile;
  const text = readText(path, { isNeeded: named !== undefined });
  for (const [option, value] of new ConfigFile({ path, text }).read(daemonOptions)) {
    const name = option.attributeName();
    if (command.getOptionValueSource(name) === 'cli') continue;
    command.setOptionValueWithSource(name, value, 'config');
  }
  const lists = daemonOptions.filter(({ isList }) => isList);
  const empty = Object.fromEntries(lists.map((option) => [option.attributeName(), []]));
  const options = { ...empty, ...command.opts<DaemonOptions>() };
  logDefaults(options);
  dashboardEndpoint(options);
  return options;
}

export interface Reload {
  /** The options that the daemon runs with from now on. */
  readonly running: DaemonOptions;
  /** Names of the options that it took over. */
  readonly taken: readonly string[];
  /** Names of those that are other ones only after a restart. */
  readonly waiting: readonly string[];
}

/** What a daemon that runs with `before` makes of a new configuration. */
export function planReload(before: DaemonOptions, wanted: DaemonOptions): Reload {
  const changed = daemonOptions.filter((option) => {
    const name = option.attributeName() as keyof DaemonOptions;
    return !isDeepStrictEqual(before[name], wanted[name]);
  });
  const live = changed.filter(({ isLive }) => isLive);
  const values = live.map((option) => {
    const name = option.attributeName() as keyof DaemonOptions;
    return [name, wanted[name]];
  });
  return {
    running: { ...before, ...Object.fromEntries(values) },
    taken: live.map(({ key }) => key),
    waiting: changed.filter(({ isLive }) => !isLive).map(({ key }) => key),
  };
}

function readText(path: string, { isNeeded }: { isNeeded: boolean }): string {
  try {
    return readTextFile(path, CONFIG_FILE_LIMITS.daemonFile, YAML);
  } catch (error) {
    if (!isNeeded && errorCode(error) === 'ENOENT') return '';
    throw invalid(`cannot read ${path}: ${errorMessage(error)}`);
  }
}
