import type { EndpointEntry } from './endpoint.ts';

/** An address or a name, and whose a row says it is: that endpoint's or that service's. */
interface Claim {
  readonly to: string;
  readonly holder: string;
}

/**
 * The rows without those that a later assignment contradicts. Addresses, virtual addresses and names
 * of services are given anew once they are free, and a node may not have heard of it yet, or not want
 * to: who had them before is not believed any more. The result does not depend on the order.
 */
export function withoutConflicts(rows: readonly EndpointEntry[]): EndpointEntry[] {
  const holders = latestHolders(rows);
  return rows.filter((row) => claimsOf(row).every(({ to, holder }) => holders.get(to) === holder));
}

/** Those that still have their address, though their service may have lost its name, say. */
export function holdingTheirAddress(rows: readonly EndpointEntry[]): EndpointEntry[] {
  const holders = latestHolders(rows);
  return rows.filter((row) => holders.get(addressOf(row).to) === addressOf(row).holder);
}

/** By what is claimed. */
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

function claimsOf(row: EndpointEntry): Claim[] {
  const { serviceId, serviceName, virtualIp } = row.record;
  const claims = [addressOf(row)];
  const holder = `service ${serviceId}`;
  if (serviceId) claims.push({ to: `name ${serviceName}`, holder });
  // What was a service's may be a container's now, and the other way round.
  if (serviceId && virtualIp) claims.push({ to: `address ${virtualIp}`, holder });
  return claims;
}

function addressOf({ owner, key, record }: EndpointEntry): Claim {
  return { to: `address ${record.endpointIp}`, holder: `endpoint ${owner} ${key}` };
}
