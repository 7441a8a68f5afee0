import { type Commit, isRestart, type ManagerApi } from '../../manager/index.ts';

/**
 * Counts restarts by service from the store's commits, since the reaper deletes the tasks that would
 * show them. A manager counts only while it leads, so the counters of all managers add up.
 */
export class RestartCounter {
  readonly #counts = new Map<string, number>();
  #manager: ManagerApi | undefined;
  #unsubscribe: (() => void) | undefined;

  /** Called by each scrape: a daemon that is never scraped counts nothing. */
  follow(manager: ManagerApi | undefined): void {
    if (manager === this.#manager) return;
    this.#unsubscribe?.();
    this.#counts.clear();
    this.#manager = manager;
    this.#unsubscribe = manager?.subscribe((commit) => this.#onCommit(manager, commit));
  }

  of(serviceId: string): number {
    return this.#counts.get(serviceId) ?? 0;
  }

  #onCommit(manager: ManagerApi, { changes }: Commit): void {
    for (const { type, kind, object } of changes) {
      if (kind === 'service' && type === 'remove') this.#counts.delete(object.id);
      if (kind !== 'task' || type !== 'create' || !manager.isLeader) continue;
      if (!manager.readLocal((tx) => isRestart(tx, object))) continue;
      this.#counts.set(object.serviceId, this.of(object.serviceId) + 1);
    }
  }
}
