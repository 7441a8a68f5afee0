import type { AuditEvent } from '../../common/audit.ts';
import type { Logger } from '../../common/logger.ts';

/** This node's audit log. */
export class AuditLog {
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Never throws and never waits. */
  record({ Action, Outcome, ...rest }: AuditEvent): void {
    this.#logger.info(rest, `${Action} ${Outcome}`);
  }
}
