import type { Caller } from '../../../common/api/access/roles.ts';
import type { Table } from '../../../common/api/dashboard.ts';
import { DASHBOARD_FIELDS } from '../../api/access/fields/dashboard.ts';
import type { Reader } from '../../api/access/fields/table.ts';
import { ruleOf } from '../../api/access/redact.ts';

/** `value` is a row of `table`, or else a whole message. */
export type Serialize = (value: unknown, table?: Table) => string;

/** Owners are not looked up, so a task's health check output needs the right to read all stacks' logs. */
export function serializerFor(caller: Caller): Serialize {
  if (caller.Role === 'admin') return (value) => JSON.stringify(value);
  const reader: Reader = { caller, ref: '', view: () => undefined };
  return (value, table) => {
    const rule = ruleOf(DASHBOARD_FIELDS[table ?? 'other']);
    return JSON.stringify(rule ? rule(value, reader) : value);
  };
}
