import type { Command } from 'commander';
import type { Healthcheck } from '../../common/api/docker/objects.ts';
import { compact } from '../../common/base/compact.ts';
import { CliError } from '../base/cli-error.ts';
import { parseCount, parseDuration } from './parse.ts';

export interface HealthFlags {
  healthCmd?: string;
  healthInterval?: number;
  healthRetries?: number;
  healthStartInterval?: number;
  healthStartPeriod?: number;
  healthTimeout?: number;
  /** `false` with --no-healthcheck. */
  healthcheck?: boolean;
}

export function addHealthFlags(command: Command): Command {
  return command
    .option('--health-cmd <command>', 'health check command')
    .option(
      '--health-interval <duration>',
      'time between health checks (default: 30s)',
      parseDuration,
    )
    .option(
      '--health-retries <n>',
      'consecutive failures before the container is unhealthy (default: 3)',
      parseCount,
    )
    .option(
      '--health-start-interval <duration>',
      'time between health checks during the start period (default: 5s)',
      parseDuration,
    )
    .option(
      '--health-start-period <duration>',
      'startup time during which failed checks do not count (default: 0s)',
      parseDuration,
    )
    .option(
      '--health-timeout <duration>',
      'timeout of one health check (default: 30s)',
      parseDuration,
    )
    .option('--no-healthcheck', "disable the image's health check");
}

/** The API's `Healthcheck` with what the flags set; the rest is taken from `before`. */
export function healthcheckOf(
  flags: HealthFlags,
  { before, exitCode }: { before?: object | undefined; exitCode?: number } = {},
): Healthcheck | undefined {
  // An empty command restores the image's check. Run by a shell, it would always pass.
  const cleared = flags.healthCmd === '' && before ? [] : undefined;
  const set = compact({
    Test: flags.healthCmd ? ['CMD-SHELL', flags.healthCmd] : cleared,
    Interval: flags.healthInterval,
    Timeout: flags.healthTimeout,
    Retries: flags.healthRetries,
    StartPeriod: flags.healthStartPeriod,
    StartInterval: flags.healthStartInterval,
  });
  const isEmpty = Object.keys(set).length === 0;
  if (flags.healthcheck !== false) return isEmpty ? undefined : { ...before, ...set };
  if (isEmpty) return { Test: ['NONE'] };
  throw new CliError('--no-healthcheck conflicts with --health-* options', exitCode);
}
