import { invalid } from '../../base/errors.ts';
import { expected } from '../../edge/routes/values.ts';
import { CLUSTER_LIMITS } from '../../limits/cluster.ts';
import { checkLimit } from '../../limits/limit.ts';
import { SERVICE_POLICY_LIMITS as LIMITS } from '../../limits/service-policies.ts';
import { isNoPolicy } from './labels.ts';
import { formatPeriod, parseOptions, periodOf, type Syntax } from './options.ts';

/** Has the shape of the stored message, which clients cannot import. An unset target is 0. */
export interface AutoscalePolicy {
  readonly min: number;
  readonly max: number;
  readonly cpuPercent: number;
  readonly rps: number;
  readonly concurrency: number;
  readonly idleMs: number;
  readonly downDelayMs: number;
}

const DEFAULT_CPU_PERCENT = 70;
const DEFAULT_IDLE_MS = 600_000;
const DEFAULT_DOWN_DELAY_MS = 300_000;
const TARGET_MIN = 0.01;
const EXAMPLE = 'Write the whole policy, such as min=2,max=20,cpu=70.';

export const AUTOSCALE_SYNTAX: Syntax<AutoscalePolicy> = {
  name: 'autoscale',
  options: {
    min: (value) => ({ min: replicasOf('autoscale min', value) }),
    max: (value) => ({ max: replicasOf('autoscale max', value) }),
    cpu: (value) => ({ cpuPercent: percentOf('autoscale cpu', value) }),
    rps: (value) => ({ rps: targetOf('autoscale rps', value) }),
    concurrency: (value) => ({ concurrency: targetOf('autoscale concurrency', value) }),
    idle: (value) => ({ idleMs: periodOf('autoscale idle', value, LIMITS.idle) }),
    'down-delay': (value) => ({
      downDelayMs: periodOf('autoscale down-delay', value, LIMITS.downDelay),
    }),
  },
  hints: [
    [/^(\d|true$|on$|yes$)/, EXAMPLE],
    [/^(mem|ram)/, 'The targets are cpu, rps and concurrency.'],
  ],
};

/** Applies the defaults. Undefined for `none`. */
export function parseAutoscale(text: string): AutoscalePolicy | undefined {
  if (isNoPolicy(text)) return undefined;
  const given = parseOptions(AUTOSCALE_SYNTAX, text);
  const { min = 1, max, rps = 0, concurrency = 0, downDelayMs = DEFAULT_DOWN_DELAY_MS } = given;
  if (max === undefined) throw invalid('autoscale needs max', EXAMPLE);
  if (max === 0) throw expected('autoscale max', '0', 'at least 1');
  if (min > max) throw invalid(`autoscale min=${min} is greater than max=${max}`);
  if (min > 0 && given.idleMs)
    throw invalid('autoscale idle applies only with min=0', 'Set min=0, or remove idle.');
  const needsTarget = max > Math.max(min, 1) && !rps && !concurrency;
  const cpuPercent = given.cpuPercent ?? (needsTarget ? DEFAULT_CPU_PERCENT : 0);
  const idleMs = given.idleMs ?? (min === 0 ? DEFAULT_IDLE_MS : 0);
  return { min, max, cpuPercent, rps, concurrency, idleMs, downDelayMs };
}

export function formatAutoscale(policy: AutoscalePolicy): string {
  const { min, max, cpuPercent: cpu, rps, concurrency, idleMs, downDelayMs } = policy;
  const options = Object.entries({
    max,
    cpu,
    rps,
    concurrency,
    idle: idleMs && formatPeriod(idleMs),
    'down-delay': downDelayMs !== DEFAULT_DOWN_DELAY_MS && formatPeriod(downDelayMs),
  }).flatMap(([key, value]) => (value ? `${key}=${value}` : []));
  return [`min=${min}`, ...options].join(',');
}

function replicasOf(key: string, value: string): number {
  if (!/^\d+$/.test(value)) throw expected(key, value, 'a whole number of replicas');
  checkLimit(CLUSTER_LIMITS.replicas, key, Number(value));
  return Number(value);
}

/** Refuses 0.7, which is meant as 70 %, and would keep the service at `max`. */
function percentOf(key: string, value: string): number {
  const number = value.replace(/ ?%$/, '');
  if (!(Number(number) >= 1)) throw expected(key, value, 'a percentage of at least 1, such as 70');
  return targetOf(key, number);
}

function targetOf(key: string, value: string): number {
  const target = /^\d*\.?\d+$/.test(value) ? Number(value) : 0;
  if (target < TARGET_MIN) throw expected(key, value, `a number of at least ${TARGET_MIN}`);
  checkLimit(LIMITS.target, key, target);
  return target;
}
