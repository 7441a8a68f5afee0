// A schedule keeps the day rule of the release in which a user set it.

import type { Advice } from '../../../common/api/health/remedies.ts';
import {
  type DayRule,
  dependsOnDayRule,
  explicitForms,
  fieldsOf,
} from '../../../common/formats/cron/day-rule.ts';
import { CRON_LABELS } from '../../../common/formats/cron/labels.ts';
import { advise } from '../../../common/remedies/advise.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { setTo } from './remedy-subject.ts';

/** Normalized, because a change of spacing or case is no edit. */
export function expressionOf({ spec }: Service): string {
  return fieldsOf(spec?.annotations?.labels[CRON_LABELS.schedule] ?? '').join(' ');
}

export function dayRuleOf(service: Service): DayRule {
  const expression = expressionOf(service);
  if (!service.cronStatus || !dependsOnDayRule(expression)) return 'vixie';
  return service.cronStatus.vixieSchedules.includes(expression) ? 'vixie' : 'legacy';
}

/** Undefined unless the job runs on other days than it would in Vixie cron. */
export function legacyScheduleNote(service: Service): ({ summary: string } & Advice) | undefined {
  if (dayRuleOf(service) === 'vixie') return undefined;
  const expression = expressionOf(service);
  const { either, both } = explicitForms(expression);
  return {
    summary: `the schedule "${expression}" runs when either day field matches, as in 0.2.0; once it is edited, both must match, as in Vixie cron`,
    ...advise`To keep its days: ${setTo(service, { schedule: either })}. To require both fields, use '${both}'.`,
  };
}

export function scheduleWarnings(service: Service | undefined): string[] {
  const note = service && legacyScheduleNote(service);
  return note ? [`${note.summary}. ${note.advice}`] : [];
}
