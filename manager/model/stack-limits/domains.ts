import { ANY_DOMAIN } from '../../../common/api/stacks/limits.ts';
import type { ReadTx } from '../../store/types.ts';

export function grantedDomains(tx: ReadTx, stack: string | undefined): readonly string[] {
  return tx.get('stackLimits', stack ?? '')?.spec?.domains?.names ?? [];
}

/** A domain covers itself, its subdomains and their wildcards. */
export function inDomains(domains: readonly string[], host: string): boolean {
  return domains.some(
    (domain) => domain === ANY_DOMAIN || host === domain || host.endsWith(`.${domain}`),
  );
}
