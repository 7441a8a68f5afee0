/** Docker's chain for user rules, evaluated before its own. */
const USER_CHAIN = 'DOCKER-USER';
const UNCONDITIONAL = /^-[jg] (\S+)/;

/** Parsed `iptables -S` output: the rules of each chain, without `-A CHAIN`, and the policies. */
interface Listing {
  readonly chains: ReadonlyMap<string, readonly string[]>;
  readonly drops: boolean;
}

/**
 * Plans the iptables(8) calls for `Kernel.acceptForwarding` from `iptables -S` output. A packet must pass
 * every chain of a hook, so accepting it in our table does not help if FORWARD drops by default: that chain
 * needs rules too. They go after all foreign rules, which may deny traffic, and before the final drop.
 */
export function forwardingCalls(
  text: string,
  devices: readonly string[],
  accept: boolean,
): string[][] {
  const listing = parse(text);
  const own = devices.flatMap((device) => [`-i ${device} -j ACCEPT`, `-o ${device} -j ACCEPT`]);
  if (!accept) {
    return [USER_CHAIN, 'FORWARD'].flatMap((chain) =>
      own.filter((rule) => listing.chains.get(chain)?.includes(rule)).map(deletion(chain)),
    );
  }
  const chain = chainFor(listing);
  if (!chain) return [];
  const rules = listing.chains.get(chain) ?? [];
  const end = endOf(listing, rules);
  const isOwn = (rule: string) => own.includes(rule);
  const inPlace = new Set<string>();
  for (let at = end - 1; at >= 0 && isOwn(rules[at] ?? ''); at--) inPlace.add(rules[at] ?? '');
  const misplaced = rules.slice(0, end - inPlace.size).filter(isOwn);
  return [
    ...own
      .filter((rule) => !inPlace.has(rule))
      .map((rule) => ['-I', chain, String(end + 1), ...rule.split(' ')]),
    // Of two identical rules, iptables deletes the first.
    ...misplaced.map(deletion(chain)),
  ];
}

function deletion(chain: string): (rule: string) => string[] {
  return (rule) => ['-D', chain, ...rule.split(' ')];
}

function parse(text: string): Listing {
  const lines = text.split('\n').map((line) => line.trim());
  const chains = new Map<string, string[]>();
  for (const line of lines) {
    const [verb, chain = '', ...rule] = line.split(' ');
    if (verb === '-P' || verb === '-N') chains.set(chain, []);
    if (verb === '-A') chains.get(chain)?.push(rule.join(' '));
  }
  return { chains, drops: lines.includes('-P FORWARD DROP') };
}

/** Undefined if nothing is dropped by default. */
function chainFor(listing: Listing): string | undefined {
  const forward = listing.chains.get('FORWARD') ?? [];
  if (listing.chains.has(USER_CHAIN) && forward.includes(`-j ${USER_CHAIN}`)) return USER_CHAIN;
  return (dropsRest(listing, forward) ?? listing.drops) ? 'FORWARD' : undefined;
}

/** The index of the first rule that no packet gets past. */
function endOf(listing: Listing, rules: readonly string[]): number {
  const index = rules.findIndex((rule) => {
    const target = UNCONDITIONAL.exec(rule)?.[1] ?? '';
    return target === 'RETURN' || dropsRest(listing, [rule]) !== undefined;
  });
  return index < 0 ? rules.length : index;
}

/** Whether packets that match no condition are dropped; undefined if they fall through the rules. */
function dropsRest(listing: Listing, rules: readonly string[]): boolean | undefined {
  for (const rule of rules) {
    const target = UNCONDITIONAL.exec(rule)?.[1] ?? '';
    if (target === 'DROP' || target === 'REJECT') return true;
    if (target === 'ACCEPT') return false;
    if (target === 'RETURN') return undefined;
    const inner = dropsRest(listing, listing.chains.get(target) ?? []);
    if (inner !== undefined) return inner;
  }
  return undefined;
}
