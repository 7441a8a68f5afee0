#!/usr/bin/env bash
# nftables 1.0.6 (Debian 12): protocols have names in a listing only where /etc/protocols is there.
#
# Guess: nft knows tcp and udp by itself, as it does when it reads a rule, and prints a table the same way on
#        every machine.
# Seen:  without that file, which minimal systems and most images lack, "tcp" is printed as 6, in the text and in
#        the JSON of `nft -j`, where the value even changes its type. Rules that say "tcp" are read all the same.
# So:    take names and numbers when you read a listing, or ask for numbers everywhere (`nft -p`).
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download nftables=1.0.6-2+deb12u2 libnftables1=1.0.6-2+deb12u2 >/dev/null
for package in ./*.deb; do dpkg -x "$package" .; done
: >none

cat >rules.nft <<'NFT'
table ip example {
  map ports { type inet_proto . inet_service : ipv4_addr; elements = { tcp . 80 : 192.0.2.1 }; }
}
NFT

seen=$(
  LD_LIBRARY_PATH=$(dirname "$(find "$dir/usr/lib" -name 'libnftables.so.1')") unshare --net --mount bash -c '
    nft=usr/sbin/nft
    $nft -f rules.nft
    show() {
      $nft list table ip example | sed -n "s/.*elements = //p"
      $nft -j list table ip example | grep -o "\"concat\": [^}]*"
    }
    [ -e /etc/protocols ] || { echo "this machine has no /etc/protocols to compare with" >&2; exit 1; }
    show
    mount --bind none /etc/protocols
    show'
)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
{ tcp . 80 : 192.0.2.1 }
"concat": ["tcp", 80]
{ 6 . 80 : 192.0.2.1 }
"concat": [6, 80]
SEEN
echo "as seen before: nft 1.0.6 prints numbers of protocols where /etc/protocols is missing"
