#!/usr/bin/env bash
# nftables 1.0.6 (Debian 12) on Linux 7.3: `meta l4proto . th dport` is no key for a set with ranges.
#
# Guess: a rule that this nft loads on Linux 6.18 is loaded on a newer kernel too.
# Seen:  "Could not process rule: Operation not supported", as if a module were missing. For a set with
#        `flags interval` nft has the protocol brought into network order, although it is one byte: it asks
#        the kernel to swap units of two bytes in a length of one. Linux 6.18 takes that, 7.3 does not. The
#        same key is fine for a set without ranges, and `ct protocol` or `ip protocol` are never swapped.
# So:    take the protocol from the connection or from the header where a set has ranges.
set -euo pipefail
dpkg --compare-versions "$(uname -r)" ge 7.3 || { echo "needs Linux 7.3 or newer" >&2; exit 2; }
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download nftables=1.0.6-2+deb12u2 libnftables1=1.0.6-2+deb12u2 >/dev/null
for package in ./*.deb; do dpkg -x "$package" .; done
libraries=$(dirname "$(find "$dir/usr/lib" -name 'libnftables.so.1')")

# try PROTOCOL FLAGS: prints what nft has swapped, and what the kernel says.
try() {
  local outcome=loaded
  LD_LIBRARY_PATH=$libraries unshare --net usr/sbin/nft --debug=netlink -f - >log 2>&1 <<NFT ||
table ip example {
  set ports { type inet_proto . inet_service; $2 }
  chain input { $1 . th dport @ports accept; }
}
NFT
    outcome=$(sed -n 's/.*Error: //p' log)
  echo "$1, ${2:-no flags;} $(grep -o 'hton(.*)' log || echo 'no swap'): $outcome"
}

seen=$(
  try 'meta l4proto' ''
  for protocol in 'meta l4proto' 'ct protocol' 'ip protocol'; do try "$protocol" 'flags interval;'; done
)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
meta l4proto, no flags; no swap: loaded
meta l4proto, flags interval; hton(reg 1, 2, 1): Could not process rule: Operation not supported
ct protocol, flags interval; no swap: loaded
ip protocol, flags interval; no swap: loaded
SEEN
echo "as seen before: the kernel refuses the swap of a single byte"
