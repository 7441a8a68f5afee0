/** Ubuntu 22.04's nft 1.0.2 refuses these as names. Later versions accept them, so no kernel test notices. */
const KEYWORDS = new Set(
  `ackseq addr chains checksum code counters cpi doff dport dscp gateway group hdrlength icmpx id json
  length ll maxseg memory mrt mss mtu name nexthdr nh option options performance persistent port prefix
  protocol quotas reserved rules sequence sets sid spi sport tables tag timestamp to trace ttl urgptr
  version vm window with wscale xml`.split(/\s+/),
);

export function checkNames(script: string): void {
  for (const [line, name = ''] of script.matchAll(/^add (?:chain|set|map) \S+ \S+ (\S+)/gm)) {
    if (KEYWORDS.has(name)) throw new Error(`${line}: "${name}" is a keyword of nft 1.0.2`);
  }
}
