#!/usr/bin/env bash
# Docker 20.10.24 (Debian 12): an overlay network takes its configuration from a network that does not exist.
#
# Guess: `docker network create --config-from NAME` fails when nothing has that name, for every driver.
# Seen:  it does for a bridge. An overlay is created without a word, with the default subnet and no options: a
#        misspelt name is found when addresses collide, or not at all.
# So:    look at the subnet after creating such a network. Configurations belong to one node, and overlays take none.
set -euo pipefail
dir=$(mktemp -d)
netns="config-from-$$"
ip netns add "$netns"
end() {
  [ ! -f "$dir/pid" ] || { kill "$(cat "$dir/pid")" && tail --pid="$(cat "$dir/pid")" -f /dev/null; }
  ip netns del "$netns"
  rm -rf "$dir"
}
trap end EXIT
cd "$dir"
apt-get download docker.io=20.10.24+dfsg1-1+deb12u1+b6 libdevmapper1.02.1 >/dev/null 2>&1
for package in ./*.deb; do dpkg -x "$package" pkg; done

inside() { nsenter --net="/run/netns/$netns" "$@"; }
inside ip link set lo up
inside ip link add uplink type veth peer name other
inside ip addr add 192.0.2.1/24 dev uplink
inside ip link set uplink up
LD_LIBRARY_PATH="$dir/pkg/lib/$(uname -m)-linux-gnu"
export PATH="$dir/pkg/usr/sbin:$dir/pkg/usr/bin:$PATH" LD_LIBRARY_PATH
inside unshare --mount bash -c "mount -t tmpfs run /run && exec dockerd --iptables=false --bridge=none \
  --data-root '$dir/data' --exec-root '$dir/exec' --pidfile '$dir/pid' -H 'unix://$dir/socket'" >log 2>&1 &
export DOCKER_HOST="unix://$dir/socket"
for _ in $(seq 150); do docker version >/dev/null 2>&1 && break || sleep 0.2; done
docker swarm init --advertise-addr 192.0.2.1 >/dev/null

seen=$(
  for driver in bridge overlay; do
    docker network create --driver "$driver" --config-from nothing "$driver-1" >answer 2>&1 || true
    echo "$driver: $(sed 's/^[0-9a-z]\{25\}$/created/' answer)"
  done
)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
bridge: Error response from daemon: configuration network "nothing" does not exist
overlay: created
SEEN
echo "as seen before: Docker 20.10.24 creates an overlay from a configuration that is not there"
