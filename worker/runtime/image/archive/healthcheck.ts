import { SwarmError } from '../../../../common/base/errors.ts';
import { parseDurationNs } from '../../../../common/formats/duration.ts';
import type { HealthcheckConfig } from '../../config-types.ts';

const DURATIONS = {
  interval: 'Interval',
  timeout: 'Timeout',
  'start-period': 'StartPeriod',
  'start-interval': 'StartInterval',
} as const;

/**
 * The argument of a Dockerfile's HEALTHCHECK: `NONE`, or options and `CMD` with a command, which
 * `command` reads. Throws SWM_INVALID_ARGUMENT.
 */
export function healthcheckOf(
  argument: string,
  command: (text: string) => string[],
): HealthcheckConfig {
  if (/^none$/i.test(argument)) return { Test: ['NONE'] };
  const [, options = '', text = ''] = /^((?:--\S+\s+)*)cmd\s+(.+)$/is.exec(argument) ?? [];
  if (text === '') throw invalid('expected NONE, or CMD and a command', argument);
  const check: HealthcheckConfig = {
    Test: text.startsWith('[') ? ['CMD', ...command(text)] : ['CMD-SHELL', text],
  };
  for (const [, name = '', value = ''] of options.matchAll(/--([\w-]+)=?(\S*)/g)) {
    if (name === 'retries' && /^\d{1,9}$/.test(value)) check.Retries = Number(value);
    else if (name in DURATIONS)
      check[DURATIONS[name as keyof typeof DURATIONS]] = nanoseconds(value);
    else throw invalid('unknown or malformed option', `--${name}=${value}`);
  }
  return check;
}

function nanoseconds(text: string): number {
  const duration = parseDurationNs(text);
  if (duration === undefined) throw invalid('expected a duration such as 1m30s', text);
  return duration;
}

function invalid(problem: string, found: string): SwarmError {
  return new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `invalid HEALTHCHECK: ${problem}, found "${found}"`,
  );
}
