import type { Finding } from '../../../../common/api/health/findings.ts';
import type { ScaleLimit } from '../../../../proto/gen/swarm/autoscale.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { frozenByData, isSleeping } from '../../../model/services/autoscale.ts';
import type { ReadTx } from '../../../store/types.ts';
import { serviceRef, timestamp } from '../describe.ts';

/** The limit to report. The only replica of a 0..1 service is meant to take all of its load. */
export function scaleLimitOf({ spec, stopped, autoscaleStatus }: Service): ScaleLimit | undefined {
  if (!spec?.autoscale || stopped) return undefined;
  const limit = autoscaleStatus?.limit;
  return limit?.cause === 'max' && spec.autoscale.max === 1 ? undefined : limit;
}

export function frozenFinding(tx: ReadTx, service: Service): Finding | undefined {
  const problem = frozenByData(tx, service);
  return (
    problem && {
      object: serviceRef(service),
      kind: 'autoscale-frozen',
      severity: 'warning',
      summary: `the replicas do not follow the load: ${problem.message}`,
      details: [],
      advice: problem.hint,
    }
  );
}

export function autoscaleFinding(service: Service): Finding | undefined {
  const limit = scaleLimitOf(service);
  const base = { object: serviceRef(service), details: [], advice: '' };
  if (limit) {
    // The sentences after the first are the remedy.
    const [problem, ...remedy] = limit.message.split('. ');
    return {
      ...base,
      kind: limit.cause === 'max' ? 'autoscale-at-max' : 'autoscale-blocked',
      severity: 'warning',
      since: timestamp(limit.since?.getTime()),
      summary: `the service cannot scale up: ${problem}`,
      advice: remedy.join('. '),
    };
  }
  if (!isSleeping(service)) return undefined;
  return {
    ...base,
    kind: 'sleeping',
    severity: 'info',
    since: timestamp(service.autoscaleStatus?.decisions.at(-1)?.at?.getTime()),
    summary: 'the service is sleeping: the next request to one of its routes starts a task',
    details: ['Calls to its VIP or its published ports do not wake it.'],
  };
}
