#!/usr/bin/env bash
# Linux 6.18: a network namespace without a name and without processes lives on while TCP connections in it are closing.
#
# Guess: when the last process of a container has ended and the name of its namespace is gone, the kernel removes the
#        namespace, and its half of each veth pair with it, at once or nearly so.
# Seen:  a connection whose other side does not answer any more (its machine lost power, a cable was pulled) belongs to
#        nobody, but is still being closed. As long as the kernel repeats its last packet, the namespace is there: the
#        other half of the veth pair stays on its bridge, here for longer than ten seconds, often for two minutes.
# So:    delete veth pairs by name if something counts them or wants the name, or switch them off before.
set -euo pipefail
ours="closing-$$" theirs="$ours-peer"
end() {
  for name in "$ours" "$theirs"; do [ ! -e "/run/netns/$name" ] || ip netns del "$name"; done
}
trap end EXIT

# pair: a namespace with a process that has a connection into another one, from where nothing answers in the end.
pair() {
  ip netns add "$ours"
  ip netns add "$theirs"
  ip -n "$theirs" link add half type veth peer name eth0 netns "$ours"
  ip -n "$theirs" addr add 192.0.2.1/24 dev half
  ip -n "$ours" addr add 192.0.2.2/24 dev eth0
  ip -n "$theirs" link set half up
  ip -n "$ours" link set eth0 up
}

# halves SECONDS: how many halves are left so long after the process and the name are gone.
halves() {
  ip netns del "$ours"
  sleep "$1"
  ip -n "$theirs" -o link show type veth | wc -l
}

pair
echo "no connection: $(halves 3)" >"/tmp/$ours"
ip netns del "$theirs"

pair
nsenter --net="/run/netns/$theirs" node -e '
  require("net").createServer((socket) => socket.resume()).listen(7000, "192.0.2.1")' &
server=$!
nsenter --net="/run/netns/$ours" node -e '
  const connect = () => {
    const socket = require("net").connect(7000, "192.0.2.1", () => console.log("connected"));
    socket.on("error", () => setTimeout(connect, 100));
  };
  connect();' >"/tmp/$ours-client" &
client=$!
until grep -q connected "/tmp/$ours-client"; do sleep 0.1; done
nsenter --net="/run/netns/$theirs" nft -f - <<'NFT'
table ip away { chain input { type filter hook input priority 0; policy drop; }; }
NFT
kill -9 "$client"
wait "$client" 2>/dev/null || true
echo "a connection to a machine that is away: $(halves 10)" >>"/tmp/$ours"
kill -9 "$server"
wait "$server" 2>/dev/null || true

seen=$(cat "/tmp/$ours")
rm -f "/tmp/$ours" "/tmp/$ours-client"
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
no connection: 0
a connection to a machine that is away: 1
SEEN
echo "as seen before: connections that nobody owns keep their namespace and its devices"
