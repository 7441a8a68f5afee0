import type { EndpointEntry } from './endpoint.ts';

/** An entry's claim that an address or name belongs to an endpoint or service. */
export interface Claim {
  readonly to: string;
  readonly holder: string;
}

/**
 * Drops the entries that a later assignment contradicts. Addresses, VIPs and service names are reused, and a
 * stale or malicious node may still announce the previous holder. The result is independent of the order.
 */
export function withoutConflicts(rows: readonly EndpointEntry[]): EndpointEntry[] {
  const holders = latestHolders(rows);
  return rows.filter((row) => claimsOf(row).every(({ to, holder }) => holders.get(to) === holder));
}

/** The entries that still hold their address, even if their service has lost its name or VIP. */
export function holdingTheirAddress(rows: readonly EndpointEntry[]): EndpointEntry[] {
  const holders = latestHolders(rows);
  return rows.filter((row) => holders.get(addressOf(row).to) === addressOf(row).holder);
}

/** The latest holder of each claimed address or name. */
function latestHolders(rows: readonly EndpointEntry[]): ReadonlyMap<string, string> {
  const holders = new Map<string, string>();
  const versions = new Map<string, number>();
  for (const row of rows) {
    const { version } = row.record;
    for (const { to, holder } of claimsOf(row)) {
      const latest = versions.get(to) ?? -1;
      if (version < latest || (version === latest && holder < (holders.get(to) ?? ''))) continue;
      versions.set(to, version);
      holders.set(to, holder);
    }
  }
  return holders;
}

/** The addresses and the name that an entry claims. Entries conflict only if they share one. */
export function claimsOf(row: EndpointEntry): Claim[] {
  const { serviceId, serviceName, virtualIp } = row.record;
  const claims = [addressOf(row)];
  const holder = `service ${serviceId}`;
  if (serviceId) claims.push({ to: `name ${serviceName}`, holder });
  // A former VIP may now be a container's address, and vice versa.
  if (serviceId && virtualIp) claims.push({ to: `address ${virtualIp}`, holder });
  return claims;
}

function addressOf({ owner, key, record }: EndpointEntry): Claim {
  return { to: `address ${record.endpointIp}`, holder: `endpoint ${owner} ${key}` };
}
