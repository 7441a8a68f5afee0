import { expected, switchOf } from '../../edge/routes/values.ts';
import { checkLimit } from '../../limits/limit.ts';
import { SERVICE_POLICY_LIMITS as LIMITS } from '../../limits/service-policies.ts';
import { isDefaultPolicy, isNoPolicy } from './labels.ts';
import { formatPeriod, parseOptions, periodOf, type Syntax } from './options.ts';

/** Has the shape of the stored message, which clients cannot import. */
export interface CanaryPolicy {
  readonly steps: readonly number[];
  readonly intervalMs: number;
  readonly isManual: boolean;
  readonly header: string;
}

const DEFAULT_CANARY: CanaryPolicy = {
  steps: [10, 50],
  intervalMs: 60_000,
  isManual: false,
  header: 'X-Swarm-Canary',
};

/** HTTP or the entry proxy gives these their values. */
const RESERVED_HEADER =
  /^(host|cookie|authorization|connection|upgrade|te|content-length|transfer-encoding|forwarded|x-forwarded-.*|x-real-ip)$/i;

export const CANARY_SYNTAX: Syntax<CanaryPolicy> = {
  name: 'canary',
  options: {
    steps: (value) => ({ steps: stepsOf(value) }),
    interval: (value) => ({ intervalMs: periodOf('canary interval', value, LIMITS.interval) }),
    manual: (value) => {
      const isManual = switchOf(value);
      if (isManual === undefined) throw expected('canary manual', value, 'true or false');
      return { isManual };
    },
    header: (value) => ({ header: headerOf(value) }),
  },
  hints: [[/^\d|weight|percent/, 'Write the percentages as steps=10/50.']],
};

/** Applies the defaults, which `true` selects. Undefined for `none`. */
export function parseCanary(text: string): CanaryPolicy | undefined {
  if (isNoPolicy(text)) return undefined;
  return { ...DEFAULT_CANARY, ...parseOptions(CANARY_SYNTAX, isDefaultPolicy(text) ? '' : text) };
}

export function formatCanary({ steps, intervalMs, isManual, header }: CanaryPolicy): string {
  return [
    `steps=${steps.join('/')}`,
    `interval=${formatPeriod(intervalMs)}`,
    ...(isManual ? ['manual'] : []),
    ...(header === DEFAULT_CANARY.header ? [] : [`header=${header}`]),
  ].join(',');
}

function stepsOf(value: string): number[] {
  const steps = value.split('/').map((step) => Number(/^(\d+) ?%?$/.exec(step.trim())?.[1]));
  checkLimit(LIMITS.steps, 'canary steps', steps.length);
  if (!steps.every((step) => step <= 100))
    throw expected('canary steps', value, 'whole percentages from 0 to 100, such as 10/50');
  if (steps.some((step, i) => step <= (steps[i - 1] ?? -1)))
    throw expected('canary steps', value, 'ascending');
  return steps;
}

function headerOf(value: string): string {
  checkLimit(LIMITS.header, 'canary header', value.length);
  if (!/^[a-z][a-z\d-]*$/i.test(value))
    throw expected('canary header', value, 'a header name of letters, digits and "-"');
  if (RESERVED_HEADER.test(value))
    throw expected('canary header', value, 'a custom header such as X-Preview');
  return value;
}
