// Remembers that a context's own host timed out, so that the next commands do not wait for it again.
import { readFile, rm } from 'node:fs/promises';
import { writeFileAtomic } from '../../../common/system/storage/atomic-file.ts';
import type { FailoverInit } from './endpoints.ts';

const FORMAT_VERSION = 1;
const LIFETIME_MS = 10 * 60_000;

export interface Outage {
  readonly version: number;
  readonly primary: string;
  /** The manager that answered instead. */
  readonly host: string;
  readonly reason: string;
  /** Milliseconds since the epoch. */
  readonly since: number;
}

/** The file only saves time, so a failure to write it is ignored. */
export async function rememberOutage(
  { outageFile, primary }: FailoverInit,
  host: string,
  reason: string,
): Promise<void> {
  const since = Date.now();
  const outage: Outage = { version: FORMAT_VERSION, primary, host, reason, since };
  await writeFileAtomic(outageFile, JSON.stringify(outage)).catch(() => {});
}

export async function forgetOutage({ outageFile }: FailoverInit): Promise<void> {
  await rm(outageFile, { force: true }).catch(() => {});
}

/** Removes a file that is damaged, expired or outdated. */
export async function recallOutage(init: FailoverInit): Promise<Outage | undefined> {
  const outage: Outage | undefined = await readFile(init.outageFile, 'utf8')
    .then(JSON.parse)
    .catch(() => undefined);
  const holds =
    outage?.version === FORMAT_VERSION &&
    outage.primary === init.primary &&
    init.alternates.includes(outage.host) &&
    Math.abs(Date.now() - outage.since) < LIFETIME_MS;
  if (holds) return outage;
  await forgetOutage(init);
  return undefined;
}
