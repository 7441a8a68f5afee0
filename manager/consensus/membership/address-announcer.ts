import type { Logger } from '../../../common/log/logger.ts';
import type { RaftMember } from '../../../proto/gen/swarm/raft.ts';
import type { MemberStatus } from '../types.ts';

export interface AddressAnnouncerInit {
  readonly addr: string;
  /** This manager's member record in the log. */
  readonly self: () => RaftMember | undefined;
  readonly leader: () => MemberStatus | undefined;
  /** Asks the leader to record the new address. */
  readonly announce: (leader: MemberStatus, moved: RaftMember) => Promise<unknown>;
}

/** Updates the Raft membership when this manager's address has changed. */
export class AddressAnnouncer {
  readonly #logger: Logger;
  readonly #init: AddressAnnouncerInit;
  #busy = false;

  constructor(components: { readonly logger: Logger }, init: AddressAnnouncerInit) {
    this.#logger = components.logger;
    this.#init = init;
  }

  /** Call periodically. */
  check(): void {
    const { addr } = this.#init;
    const self = this.#init.self();
    const leader = this.#init.leader();
    if (this.#busy || !self || self.addr === addr || !leader) return;
    this.#busy = true;
    this.#init
      .announce(leader, { ...self, addr })
      .then(() =>
        this.#logger.info({ addr, was: self.addr }, 'announced the new address of this manager'),
      )
      .catch((err) =>
        this.#logger.warn({ err, addr }, 'failed to announce the address of this manager'),
      )
      .finally(() => {
        this.#busy = false;
      });
  }
}
