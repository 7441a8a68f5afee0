/**
 * When a day must match both day fields, rather than either. `vixie`: if one starts with `*`.
 * `legacy`, as in 0.2.0: only if one is `*` without a step.
 */
export type DayRule = 'vixie' | 'legacy';

export function fieldsOf(expression: string): string[] {
  return expression.trim().toLowerCase().split(/\s+/);
}

/** Whether the two rules give the expression different days. */
export function dependsOnDayRule(expression: string): boolean {
  const [day = '*', , weekday = '*'] = fieldsOf(expression).slice(-3);
  const fields = [day, weekday];
  if (fields.some((field) => /^[*?](,|$)|^\+/.test(field))) return false;
  return fields.some((field) => field.startsWith('*')) && fields.some((field) => field !== '*/1');
}

/** For such an expression, the spellings of its two meanings that do not depend on the rule. */
export function explicitForms(expression: string): { either: string; both: string } {
  const fields = fieldsOf(expression);
  const [day = '', month = '', weekday = ''] = fields.splice(-3);
  return {
    either: [...fields, day.replace(/^\*/, '1-31'), month, weekday.replace(/^\*/, '0-6')].join(' '),
    both: [...fields, day, month, `+${weekday}`].join(' '),
  };
}
