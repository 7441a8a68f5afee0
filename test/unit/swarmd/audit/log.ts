import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pino } from 'pino';
import type { AuditRecord } from '../../../../common/api/access/audit.ts';
import { type Clock, systemClock } from '../../../../common/async/clock.ts';
import { AuditLog } from '../../../../swarmd/audit/audit-log.ts';
import type { AuditQuery } from '../../../../swarmd/audit/query.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';

interface Init {
  readonly clock?: Clock;
  readonly directory?: string;
  readonly hostname?: string;
}

/** A started audit log in a temporary directory. */
export async function testLog(t: TestContext, init: Init = {}) {
  const { clock = systemClock, hostname = 'host1' } = init;
  const directory = init.directory ?? join(await tempDir(t), 'audit');
  const logged: string[] = [];
  let onLogged = () => {};
  const write = (line: string) => {
    logged.push(line);
    onLogged();
  };
  const logger = pino({ level: 'info' }, { write });
  const audit = new AuditLog({ clock, logger, hostname: () => hostname }, directory);
  await audit.start();
  onEnd(t, () => audit.stop());
  const records = async (query: Partial<AuditQuery> = {}): Promise<readonly AuditRecord[]> =>
    (await audit.read({ limit: 5_000, ...query })).records;
  return {
    audit,
    directory,
    logged,
    records,
    /** Waits for the `count`th record. */
    async nth(count: number): Promise<AuditRecord> {
      while (logged.length < count) await new Promise<void>((resolve) => (onLogged = resolve));
      return (await records())[count - 1] as AuditRecord;
    },
  };
}
