#!/usr/bin/env bash
# runc 1.1.5 (Debian 12, built with Go 1.19): `runc exec` often gives a process the hard limit of open files as its soft one.
#
# Guess: a process that is started in a container has the limits that its description names, as the container's first has.
# Seen:  with soft 1000 and hard 2000 the first process has 1000, and of 40 that come by `exec` most have 2000, some 1000.
#        Go raises the soft limit of its own process when it starts and puts it back before it runs another program; runc
#        sets the limits from outside meanwhile. Who is faster decides.
# So:    health checks and `docker exec` run with another limit than the server. Where the hard one is a million, programs
#        that close every possible file first (older Python, some shells and daemons) take seconds in a probe, now and
#        then. Give containers one number for both (`--ulimit nofile=1024:1024`), or set `ulimit -n` in the probe.
set -euo pipefail
[ "$(id -u)" = 0 ] || { echo 'needs root'; exit 2; }
dir=$(mktemp -d)
cd "$dir"
apt-get download runc=1.1.5+ds1-1+deb12u1 busybox-static=1:1.35.0-4+deb12u1+b1 >/dev/null 2>&1
for package in ./*.deb; do dpkg-deb -x "$package" root; done
runc() { root/usr/sbin/runc --root "$dir/state" "$@"; }
trap 'runc delete -f one >/dev/null 2>&1 || true; rm -rf "$dir"' EXIT
mkdir -p rootfs/bin rootfs/proc
cp root/bin/busybox rootfs/bin/
runc spec
node -e '
  const { readFileSync, writeFileSync } = require("node:fs");
  const spec = JSON.parse(readFileSync("config.json"));
  const limits = ["/bin/busybox", "awk", "/open files/ { print $4 }"];
  Object.assign(spec.process, {
    terminal: false,
    args: ["/bin/busybox", "sleep", "300"],
    rlimits: [{ type: "RLIMIT_NOFILE", soft: 1000, hard: 2000 }],
  });
  spec.mounts = spec.mounts.filter(({ destination }) => destination === "/proc");
  spec.linux.namespaces = spec.linux.namespaces.filter(({ type }) => !["cgroup", "network"].includes(type));
  writeFileSync("config.json", JSON.stringify(spec));
  for (const who of ["self", "1"]) {
    writeFileSync(`${who}.json`, JSON.stringify({ ...spec.process, args: [...limits, `/proc/${who}/limits`] }));
  }'
runc run -d one </dev/null >/dev/null 2>&1
first=$(runc exec -p 1.json one)
raised=0
for _ in $(seq 40); do
  if [ "$(runc exec -p self.json one)" = 2000 ]; then raised=$((raised + 1)); fi
done
echo "soft limit of the first process: $first; processes of 40 with the hard limit: $raised"
[ "$first" = 1000 ] && [ "$raised" -gt 0 ]
echo "as seen before: runc exec raises the soft limit of open files"
