import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { HostCertificate, IssuedCertificate } from '../../../proto/gen/swarm/routes.ts';
import { certificateSourceOf, INTERNAL_SOURCE } from '../../model/routes/certificates/schedule.ts';
import type { WriteTx } from '../../store/types.ts';
import type { IssuerComponents, Leaf } from './ports.ts';
import { defaultRenewalTime, isEarlyRenewal } from './renewal.ts';

export type Certificates = Pick<HostCertificate, 'issued' | 'previous'>;

/** Keeps one certificate of another CA for a rollback. An internal one is free to issue again. */
export function replaced(
  { issued, previous }: Certificates,
  next: IssuedCertificate,
): Certificates {
  const others = [issued, previous].filter(
    (other) => other && !other.secret && other.source !== next.source,
  );
  const acme = others.find((other) => other?.source !== INTERNAL_SOURCE);
  return { issued: next, previous: acme ?? others[0] };
}

export function patchCertificate(
  tx: WriteTx,
  host: string,
  fields: Partial<HostCertificate>,
): void {
  const stored = tx.get('certificate', host);
  if (stored) tx.update('certificate', { ...stored, ...fields });
  else tx.create('certificate', HostCertificate.fromPartial({ id: host, ...fields }));
}

export async function storeLeaf(
  { store, clock, random, logger }: IssuerComponents,
  host: string,
  source: string,
  leaf: Leaf,
): Promise<void> {
  const obtainedAt = new Date(clock.now());
  const renewAt = new Date(defaultRenewalTime({ ...leaf, obtainedAt }, random));
  const issued = IssuedCertificate.fromPartial({ ...leaf, source, obtainedAt, renewAt });
  await store.update((tx) => {
    const record = tx.get('certificate', host);
    // The source may have changed while this write was queued.
    const isSuperseded = record?.issued && certificateSourceOf(tx, host) !== source;
    patchCertificate(tx, host, {
      ...(isSuperseded ? { previous: issued } : replaced(record ?? {}, issued)),
      renewalRequested: false,
      // A detour over tls=internal must not reset the backoff.
      ...(source !== INTERNAL_SOURCE && {
        failure: undefined,
        order: undefined,
        earlyRenewals: earlyRenewalsAfter(record, source, obtainedAt),
      }),
    });
  });
  logger.info(
    { host, source, serial: leaf.serial, notAfter: leaf.notAfter.toISOString() },
    'obtained a certificate',
  );
}

function earlyRenewalsAfter(
  record: HostCertificate | undefined,
  directory: string,
  now: Date,
): readonly Date[] {
  if (record?.issued?.source !== directory) return [];
  if (!isEarlyRenewal(record.issued, now.getTime())) return record.earlyRenewals;
  return [...record.earlyRenewals, now].slice(-ROUTE_LIMITS.earlyRenewals.max);
}
