#!/usr/bin/env bash
# nftables 1.0.6 (Debian 12) on Linux 6.18: `jhash` without `seed` is another function in every rule.
#
# Guess: `jhash ip saddr mod N` gives an address the same number wherever and whenever the rule is loaded,
#        so that it keeps a client on one backend, as source hashing does in other balancers.
# Seen:  the kernel draws a random seed for each rule that comes without one, and does not show it: `nft
#        list ruleset` prints the rule as it was written. The same file, loaded once more or on a second
#        machine, sends clients elsewhere. `seed 0` counts as a seed for nft 1.0.6.
# So:    always name a seed.
set -euo pipefail
netns="jhash-$$"
ip netns add "$netns"
trap 'ip netns del "$netns"' EXIT
inside() { nsenter --net="/run/netns/$netns" "$@"; }
inside ip link set lo up

# hash OPTIONS: loads the rule anew, and prints the number that it gives to 127.0.0.1.
hash() {
  inside nft -f - <<NFT
add table ip probe
delete table ip probe
table ip probe {
  chain output {
    type filter hook output priority 0;
    ct mark set jhash ip saddr mod 1000000 $1
  }
}
NFT
  inside conntrack -F 2>/dev/null
  inside bash -c 'echo hello >/dev/udp/127.0.0.1/9' 2>/dev/null || true
  inside conntrack -L -p udp --orig-port-dst 9 2>/dev/null | grep -o 'mark=[0-9]*'
}

# distinct OPTIONS: how many numbers one address gets when the same rule is loaded five times.
distinct() { for _ in 1 2 3 4 5; do hash "$1"; done | sort -u | wc -l; }

seen="without a seed: $(distinct '')
seed 1: $(distinct 'seed 1')
seed 0: $(distinct 'seed 0')"
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
without a seed: 5
seed 1: 1
seed 0: 1
SEEN
echo "as seen before: without a seed, the same rule hashes differently each time it is loaded"
