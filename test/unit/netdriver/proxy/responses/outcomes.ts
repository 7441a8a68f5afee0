import assert from 'node:assert/strict';
import { type Outcome, parseOutcome } from '../../../../../netdriver/proxy/config/index.ts';

export interface Logged {
  readonly backend?: string;
  readonly taskId?: string;
  readonly client?: string;
  readonly path?: string;
  readonly status: number;
}

/** By way of a line of the access log. */
export function outcomeOf({
  backend = 'b',
  taskId = 't1',
  client = '192.0.2.9',
  path = '/',
  status,
}: Logged): Outcome {
  const request = Buffer.from(`GET web.test ${path}`).toString('hex').toUpperCase();
  const server = taskId ? `${taskId}:10.0.0.1:80` : '<NOSRV>';
  const line = `access 1 ${backend} ${server} ${status} 10 1 ${client} ${request} -- - -`;
  return parseOutcome(line) ?? assert.fail(line);
}
