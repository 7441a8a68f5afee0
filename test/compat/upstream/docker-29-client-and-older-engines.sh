#!/usr/bin/env bash
# The Go client of docker 29 (moby/moby/client 0.6.3) with the engine of Debian 12 (20.10.24).
#
# Guess: a client that agrees on an older version of the API with an engine reads all of its answers.
# Seen:  `network inspect --verbose` of the ingress network fails with `ParseAddr("<nil>")`. Older engines write
#        `<nil>` where a service has no virtual address, and this client reads addresses by their type.
# So:    ask such engines without `verbose`. Who serves this API sends an empty string, which old and new clients take.
set -euo pipefail
dir=$(mktemp -d)
netns="no-address-$$"
ip netns add "$netns"
end() {
  [ ! -f "$dir/pid" ] || { kill "$(cat "$dir/pid")" && tail --pid="$(cat "$dir/pid")" -f /dev/null; }
  ip netns del "$netns"
  chmod -R u+w "$dir"
  rm -rf "$dir"
}
trap end EXIT
cd "$dir"
apt-get download docker.io=20.10.24+dfsg1-1+deb12u1+b6 libdevmapper1.02.1 >/dev/null 2>&1
for package in ./*.deb; do dpkg -x "$package" pkg; done

mkdir ask
cat >ask/main.go <<'GO'
package main

import (
	"context"
	"fmt"

	"github.com/moby/moby/client"
)

func main() {
	engine, err := client.New(client.FromEnv)
	if err != nil {
		panic(err)
	}
	for _, verbose := range []bool{false, true} {
		options := client.NetworkInspectOptions{Verbose: verbose}
		answer, err := engine.NetworkInspect(context.Background(), "ingress", options)
		fmt.Printf("verbose %t: %q, %v\n", verbose, answer.Network.Name, err)
	}
}
GO
export GOPATH="$dir/go" GOFLAGS=-mod=mod
(cd ask && go mod init ask && go get github.com/moby/moby/client@v0.6.3 && go build -o ../inspect .) >log 2>&1

inside() { nsenter --net="/run/netns/$netns" "$@"; }
inside ip link set lo up
inside ip link add uplink type veth peer name other
inside ip addr add 192.0.2.1/24 dev uplink
inside ip link set uplink up
LD_LIBRARY_PATH="$dir/pkg/lib/$(uname -m)-linux-gnu"
export PATH="$dir/pkg/usr/sbin:$dir/pkg/usr/bin:$PATH" LD_LIBRARY_PATH
inside unshare --mount bash -c "mount -t tmpfs run /run && exec dockerd --iptables=false --bridge=none \
  --data-root '$dir/data' --exec-root '$dir/exec' --pidfile '$dir/pid' -H 'unix://$dir/socket'" >>log 2>&1 &
export DOCKER_HOST="unix://$dir/socket"
for _ in $(seq 150); do docker version >/dev/null 2>&1 && break || sleep 0.2; done
docker swarm init --advertise-addr 192.0.2.1 >/dev/null
for _ in $(seq 150); do docker network inspect --verbose ingress | grep -q '"VIP"' && break || sleep 0.2; done

seen=$(./inspect)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
verbose false: "ingress", <nil>
verbose true: "ingress", ParseAddr("<nil>"): unable to parse IP
SEEN
echo "as seen before: the client of docker 29 cannot read what an older engine says of a service without an address"
