import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { HostCertificate } from '../../../proto/gen/swarm/routes.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import {
  certificateSourceOf,
  INTERNAL_SOURCE,
  timeOf,
} from '../../model/routes/certificates/schedule.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

const RETENTION_MS = ROUTE_LIMITS.certificateRetention.max * 1_000;

/** Bounds the age and number of the certificates that no route uses. */
export class CertificatePruner implements Controller {
  readonly name = 'certificate-pruner';
  readonly throttleMs = 1_000;
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return tx.count('certificate') > 0 ? [CLUSTER] : [];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    if (change.kind === 'certificate') return change.object.unusedSince ? [CLUSTER] : [];
    if (change.kind !== 'service') return [];
    // The first route starts the timer, and removing the last one stops it.
    const other = change.type === 'update' ? change.old.spec : undefined;
    return routesOf(change.object.spec).length === routesOf(other).length
      ? []
      : this.initialKeys(tx);
  }

  async reconcile(_key: Key, { wakeIn }: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const leftMs = ({ unusedSince }: HostCertificate) =>
      timeOf(unusedSince) + RETENTION_MS - clock.now();
    const unused = store.view((tx) =>
      [...tx.all('certificate')].filter(({ unusedSince }) => unusedSince),
    );
    const kept = new Set(
      unused
        .filter((record) => leftMs(record) > 0 && (record.issued || hasAcmeState(record)))
        .sort(
          (a, b) =>
            Number(hasAcmeState(b)) - Number(hasAcmeState(a)) ||
            timeOf(b.unusedSince) - timeOf(a.unusedSince),
        )
        .slice(0, ROUTE_LIMITS.unusedCertificates.max),
    );
    await store.batch(
      unused.filter((record) => !kept.has(record)),
      (tx, { id }) => {
        if (tx.get('certificate', id)?.unusedSince && !certificateSourceOf(tx, id))
          tx.remove('certificate', id);
      },
    );
    if (store.view((tx) => tx.serviceTotals().routes) === 0) return;
    for (const record of kept) wakeIn(leftMs(record));
  }
}

/** Such a record protects rate limits, whereas an internal certificate is free to replace. */
function hasAcmeState({ issued, previous, failure, order }: HostCertificate): boolean {
  return (
    (issued?.source ?? INTERNAL_SOURCE) !== INTERNAL_SOURCE || Boolean(previous ?? failure ?? order)
  );
}
