// ACME Renewal Information, RFC 9773.
import { DAY_MS, HOUR_MS, timeOf } from '../../../model/routes/certificates/schedule.ts';
import type { AcmeComponents } from '../ports.ts';
import { patchCertificate } from '../records.ts';
import { renewalTimeIn } from '../renewal.ts';
import type { AcmeClient } from './client.ts';
import { objectOf, textOf } from './problem.ts';

const INTERVAL_MS = 6 * HOUR_MS;
const INTERVAL_MIN_MS = 60_000;

/** Moves a renewal into the CA's window. Resolves with the delay until the next poll. */
export async function pollRenewalInfo(
  { store, random }: AcmeComponents,
  client: AcmeClient,
  { host, ariId }: { readonly host: string; readonly ariId: string },
  signal: AbortSignal,
): Promise<number> {
  const { renewalInfo } = await client.directory(signal);
  if (!renewalInfo || !ariId) return DAY_MS;
  const url = `${client.checkUrl(renewalInfo).replace(/\/$/, '')}/${ariId}`;
  const { json, retryAfterMs = INTERVAL_MS } = await client.get(url, signal);
  const { start, end } = objectOf(json.suggestedWindow);
  const window = { start: Date.parse(textOf(start)), end: Date.parse(textOf(end)) };
  await store.update((tx) => {
    const record = tx.get('certificate', host);
    if (record?.issued?.ariId !== ariId || !(window.start < window.end)) return;
    const time = renewalTimeIn(window, record, record.issued, random);
    if (time !== timeOf(record.issued.renewAt))
      patchCertificate(tx, host, { issued: { ...record.issued, renewAt: new Date(time) } });
  });
  return Math.min(Math.max(retryAfterMs, INTERVAL_MIN_MS), DAY_MS);
}
