interface Listing {
  readonly nftables: readonly {
    readonly map?: Listed<[key: unknown, value: unknown]>;
    readonly set?: Listed<unknown>;
  }[];
}

interface Listed<Element> {
  readonly type?: string | readonly string[];
  readonly elem?: readonly Element[];
}

/** nft prints protocol names only if /etc/protocols exists. */
const PROTOCOLS: Readonly<Record<string, string>> = { 6: 'tcp', 17: 'udp', 132: 'sctp' };

/** Parses the elements of the single map or set in the output of `nft -j list`. */
export function parseElements(
  text: string,
): { key: readonly string[]; value: readonly string[] }[] {
  const listing = JSON.parse(text) as Listing;
  return listing.nftables.flatMap(({ map, set }) => {
    const types = [(map ?? set)?.type ?? []].flat();
    const named = (part: string, at: number) =>
      types[at] === 'inet_proto' ? (PROTOCOLS[part] ?? part) : part;
    const elements = map?.elem ?? set?.elem?.map((key) => [key, {}]) ?? [];
    return elements.map(([key, value]) => ({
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

/** Formats a range or a prefix in nft syntax. */
function part(value: unknown): string {
  const { range, prefix } = Object(value) as {
    range?: readonly unknown[];
    prefix?: { addr: string; len: number };
  };
  if (prefix) return `${prefix.addr}/${prefix.len}`;
  return range ? range.join('-') : String(value);
}
