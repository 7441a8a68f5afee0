import { type Caller, isAllowed } from '../../../common/access.ts';
import { withoutCheckOutput } from '../../../common/docker/task-errors.ts';

export type Serialize = (value: unknown) => string;

/** Errors quote the output of health checks, which only those who may read every stack's logs get. */
export function serializerFor(caller: Caller): Serialize {
  if (isAllowed(caller, 'logs', undefined)) return (value) => JSON.stringify(value);
  return (value) =>
    JSON.stringify(value, (_key, field) =>
      typeof field === 'string' ? withoutCheckOutput(field) : field,
    );
}
