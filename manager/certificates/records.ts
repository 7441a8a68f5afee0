import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import { HostCertificate, type IssuedCertificate } from '../../proto/gen/swarm/routes.ts';
import { INTERNAL_SOURCE } from '../model/routes/certificate-schedule.ts';
import type { WriteTx } from '../store/types.ts';
import type { IssuerComponents, Leaf } from './ports.ts';
import { defaultRenewalTime, isEarlyRenewal } from './renewal.ts';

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
  const issued: IssuedCertificate = { ...leaf, source, obtainedAt, renewAt };
  await store.update((tx) => {
    const record = tx.get('certificate', host);
    patchCertificate(tx, host, {
      issued,
      previous: record?.issued?.source === source ? record.previous : record?.issued,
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
