interface Listing {
  readonly nftables: readonly {
    readonly map?: {
      readonly type?: string | readonly string[];
      readonly elem?: readonly [unknown, unknown][];
    };
  }[];
}

/** nft prints protocol names only if /etc/protocols exists. */
const PROTOCOLS: Readonly<Record<string, string>> = { 6: 'tcp', 17: 'udp', 132: 'sctp' };

/** Parses the elements of the single map in the output of `nft -j list map`. */
export function parseElements(
  text: string,
): { key: readonly string[]; value: readonly string[] }[] {
  const listing = JSON.parse(text) as Listing;
  return listing.nftables.flatMap(({ map }) => {
    const types = [map?.type ?? []].flat();
    const named = (part: string, at: number) =>
      types[at] === 'inet_proto' ? (PROTOCOLS[part] ?? part) : part;
    return (map?.elem ?? []).map(([key, value]) => ({
      key: parts(key).map(named),
      value: parts(value),
    }));
  });
}

/** A plain value, or the parts of a concatenation. */
function parts(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [String(value)];
  const { concat } = value as { concat?: readonly unknown[] };
  return (concat ?? []).map(part);
}

/** Formats a range in nft syntax. */
function part(value: unknown): string {
  const { range } = Object(value) as { range?: readonly unknown[] };
  return range ? range.join('-') : String(value);
}
