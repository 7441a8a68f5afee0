#!/usr/bin/env bash
# Runs a swarm on one machine. Each host has its own network, mount, UTS and PID namespaces, /srv, swarmd and
# containerd. The bridge between the hosts is in a namespace too, so the machine's network is untouched.
#
#   ./cluster.sh up [OPTIONS]                   start hosts, create a swarm, deploy the demo service
#       --managers N, --workers N               number of hosts (default 1 and 2)
#       --host NAME                             also start a host of this name (requires --bare; repeatable)
#       --bare                                  only start swarmd: no swarm, no demo
#       --disk SIZE                             put each state directory on a tmpfs of this size, e.g. 96m
#       --ipv6                                  IPv6-only hosts, client and registry
#       --clocks                                give each swarmd an adjustable clock
#       --no-registry                           do not start the lab's registry (requires --bare)
#       --checkout DIR                          run the programs of another built checkout
#   ./cluster.sh down                           stop and remove everything
#   ./cluster.sh status                         print one line per host
#   ./cluster.sh exec HOST COMMAND...           run a command on a host, with swarmctl on its PATH
#   ./cluster.sh env HOST                       print the exports that point docker and swarmctl at a host
#   ./cluster.sh load IMAGE[:TAG]...            give the managers stand-ins for public images, made of
#                                               Debian's packages: busybox, mariadb, postgres, rabbitmq,
#                                               redis, wordpress
#   ./cluster.sh logs HOST [-f]                 print the log of its swarmd
#   ./cluster.sh add manager|worker [--bare]    add a host
#   ./cluster.sh kill HOST                      send SIGKILL to its swarmd; containers keep running
#   ./cluster.sh restart HOST                   restart its swarmd, or boot it after poweroff
#   ./cluster.sh install HOST [DIR]             install the programs of a built checkout (default: this one);
#                                               takes effect at the next restart
#   ./cluster.sh freeze HOST | thaw HOST        send SIGSTOP or SIGCONT to all its processes
#   ./cluster.sh partition HOST | heal HOST     disconnect it from the network, or reconnect it
#   ./cluster.sh poweroff HOST                  simulate a power cut
#   ./cluster.sh clock HOST +SECONDS|-SECONDS   offset the clock of its swarmd
#   ./cluster.sh client COMMAND...              run a command outside the swarm, on 192.168.77.1 and fd77::1
#   ./cluster.sh prepare                        install dependencies, also restic for backups, and build
#
# SWARM_PACKAGE=DIR        run the programs of a package unpacked in DIR (for up)
# SWARM_RUNTIMES=DIR       run the containerd and runc in DIR/bin (for up); see test/support/fetch-runtimes.sh
# SWARM_LAB=NAME           name of the lab (default "swarm"); labs with different names are isolated
# SWARM_LAB_DIR=DIR        its files (default /var/tmp/NAME-lab)
# SWARM_LAB_DAEMON=FILE    run this program instead of swarmd, with the same flags (for up, add and restart)
# SWARM_LAB_PREPARED=1     skip installing and building
# SWARM_LAB_DEADLINE=N     timeout of each step in seconds (default 60)
set -euo pipefail

REPO=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
LAB=${SWARM_LAB:-swarm}
DIR=${SWARM_LAB_DIR:-/var/tmp/$LAB-lab}
SWITCH=$LAB-lab-net
IPV4_PREFIX=192.168.77.
IPV6_PREFIX=fd77:: # of hosts and client, each with the last number of its IPv4 address
RESTIC=/usr/local/lib/swarm-ts-tests/pinned/restic # See install-pinned.sh.
DEMO_HOST=web.localhost
DEADLINE=${SWARM_LAB_DEADLINE:-60}
PAUSE=0.1
[ "$DEADLINE" -lt 600 ] || PAUSE=$((DEADLINE / 600)) # Poll less often under emulation.

die() { echo "cluster.sh: $*" >&2; exit 1; }
say() { echo "==> $*"; }
# Hosts, client and registry all use one address family.
is_ipv6() { [ -f "$DIR/ipv6" ]; }
address() { if is_ipv6; then echo "$IPV6_PREFIX$1"; else echo "$IPV4_PREFIX$1"; fi; } # address LAST-NUMBER
in_url() { case $1 in *:*) echo "[$1]" ;; *) echo "$1" ;; esac }
registry() { echo "$(in_url "$(address 1)"):5000"; }
netns_of() { echo "$LAB-lab-$1"; }
hosts() { [ -d "$DIR/hosts" ] && ls "$DIR/hosts" || true; }
is_up() { [ -n "$(hosts)" ] || die "the lab is not up; start it with: ./cluster.sh up"; }
is_host() { is_up; [ -n "$1" ] && [ -d "$DIR/hosts/$1" ] || die "no host named '$1'; there are: $(hosts | xargs)"; }
alive() { [ -n "${1:-}" ] && [ -d "/proc/$1" ]; }
first_manager() { hosts | grep -E '^manager' | sort -V | head -1; }

# wait_for DESCRIPTION COMMAND...: polls until the command succeeds, at most DEADLINE seconds.
wait_for() {
  local what=$1 end=$((SECONDS + DEADLINE)); shift
  until "$@" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$end" ] || die "timed out waiting for $what after $DEADLINE s: $*"
    sleep "$PAUSE"
  done
}

### Machine: what has to be installed and built

prepare() {
  [ "$(id -u)" = 0 ] || die "needs root, for network namespaces: sudo ./cluster.sh $*"
  [ -z "${SWARM_LAB_PREPARED:-}" ] || return 0
  local packages=lab
  [ -z "${clocks:-}" ] || packages=clocks # Set by up --clocks.
  "$REPO/test/support/install-packages.sh" $packages || die "could not install the packages that a lab needs"
  command -v node >/dev/null || die "needs Node.js 20.19 or later (https://nodejs.org)"
  cd "$REPO"
  if [ ! -d node_modules ] || [ package-lock.json -nt node_modules/.package-lock.json ]; then
    say "installing npm packages"
    npm install >/tmp/swarm-npm.log 2>&1 || die "npm install failed, see /tmp/swarm-npm.log"
  fi
  (flock 9; bundle) 9<package.json # Several labs may come up at the same time.
}

# Debian 13's restic, since compiling the pinned one takes minutes. install-pinned.sh replaces the link.
install_restic() {
  local prefix=${RESTIC%/*}/versions/restic-trixie
  [ ! -x "$RESTIC" ] || return 0
  "$REPO/test/support/debian-suite.sh" trixie unpack "$prefix" restic && ln -sf "$prefix/usr/bin/restic" "$RESTIC" ||
    say "could not install restic; backups need 0.17.1 or later in PATH"
}

# As the package has them: they start in a third of the time, and what is tested is what is installed.
bundle() {
  is_stale dist/programs/swarmd.mjs || return 0
  say "building"
  ! is_stale proto/gen/swarm/objects.ts proto || quietly packaging/build.sh proto
  ! is_stale manager/raft/dist/index.js manager/raft || quietly packaging/build.sh raft
  quietly node --import tsx test/support/lab/write-programs.ts dist/programs
  touch dist/programs/swarmd.mjs
}

quietly() { "$@" >/tmp/swarm-build.log 2>&1 || { cat /tmp/swarm-build.log >&2; die "the build failed"; }; }

is_stale() { # is_stale FILE [SOURCE...]
  local file=$1; shift
  [ $# -gt 0 ] || set -- common dashboard manager netdriver packaging proto swarmctl swarmd test worker package.json tsconfig.json
  [ ! -f "$file" ] || [ -n "$(find "$@" -regextype egrep -regex '.*\.(tsx?|proto|json|css|html)' \
    -not -path 'proto/gen/*' -not -path '*/dist/*' -newer "$file" -print -quit)" ]
}

### The switch: a bridge in a namespace of its own, which is also the client outside the swarm

start_switch() {
  ip netns add "$SWITCH"
  ip -n "$SWITCH" link set lo up
  # Without an address of its own a bridge takes the lowest of its ports, which changes as hosts come and go.
  ip -n "$SWITCH" link add br0 address 02:00:00:00:77:01 type bridge
  add_addresses "$SWITCH" br0 1
  ip -n "$SWITCH" link set br0 up
  echo 'nameserver 127.0.0.1' >"$DIR/resolv.conf"
  [ -f "$DIR/no-registry" ] || start_registry
}

add_addresses() { # add_addresses NETNS DEVICE LAST-NUMBER
  is_ipv6 || ip -n "$1" addr add "$IPV4_PREFIX$3/24" dev "$2"
  ip -n "$1" addr add "$IPV6_PREFIX$3/64" dev "$2" nodad
}

install_programs() { # install_programs HOST [CHECKOUT]
  local bin=$DIR/hosts/$1/bin program words
  mkdir -p "$bin"
  ln -sf "$RESTIC" "$bin/restic" # Dangles until `prepare`, which also works beside a running lab.
  for program in swarmd swarmctl; do
    words=$(command_of "$program" "${2:-}")
    if [ "$program" = swarmd ]; then
      # The first release has no configuration file.
      [[ $words != *.mjs ]] || words="$words --config /dev/null"
      [ ! -f "$DIR/clocks" ] || words="$(with_own_clock) $words"
    else
      words=${words/ / -- } # Keeps Node.js from reading the command's --env-file.
    fi
    printf '#!/bin/sh\nexec %s "$@"\n' "$words" >"$bin/$program"
    chmod +x "$bin/$program"
  done
  # Releases up to 0.3.0 can throw while they format a line for the journal, so they log JSON. A package may be one.
  if [ -z "${SWARM_PACKAGE:-}" ] && ! grep -qs '^  "version": "0\.[1-3]\.' "${2:-$REPO}/package.json"; then
    touch "$bin/.journal"
  else
    rm -f "$bin/.journal"
  fi
}

# A program that is bundled as a directory of chunks has a faster, CommonJS launcher.
launcher_of() { # launcher_of FILE
  if [ -d "${1%.mjs}" ]; then realpath "${1%.mjs}.cjs"; else realpath "$1"; fi
}

command_of() { # command_of PROGRAM [CHECKOUT]
  local checkout=${2:-$REPO} library=${SWARM_PACKAGE:-}/usr/lib/swarm-ts file
  if [ -z "$2" ] && [ -n "${SWARM_PACKAGE:-}" ]; then
    echo "$(realpath "$library/node") $(launcher_of "$library/$1.mjs")"
    return
  fi
  # dist/npm is all that an npm installation has; the first release has no bundle.
  for file in "$checkout"/dist/{programs,npm}/"$1.mjs" "$checkout/dist/$1/main.js"; do
    [ ! -f "$file" ] || { echo "node $(launcher_of "$file")"; return; }
  done
  die "$checkout has no built $1; run there: npm install && npm run build"
}

# No namespace has a wall clock of its own. libfaketime gives a program one, and reads each second how far off it is.
with_own_clock() {
  echo "env LD_PRELOAD=$(libfaketime) FAKETIME_TIMESTAMP_FILE=$DIR/hosts/\$(hostname)/clock" \
    FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1
}

libfaketime() { compgen -G '/usr/lib/*/faketime/libfaketimeMT.so.1'; }

require_libfaketime() {
  libfaketime >/dev/null || die "adjustable clocks need libfaketime: apt-get install libfaketime, then start the lab again"
}

start_registry() {
  local registry; registry=$(registry)
  cat >"$DIR/registry.yml" <<YML
version: 0.1
log: {level: error}
storage: {filesystem: {rootdirectory: $DIR/registry}, delete: {enabled: true}}
http: {addr: "$registry"}
YML
  in_switch setsid docker-registry serve "$DIR/registry.yml" >"$DIR/registry.log" 2>&1 &
  echo $! >"$DIR/registry.pid"
  wait_for "the lab's registry" in_switch curl -gfs "http://$registry/v2/"
}

push_images() { [ -f "$DIR/no-registry" ] || in_switch node "$REPO/dist/programs/push-images.mjs" "http://$(registry)"; }

in_switch() { nsenter --net="/run/netns/$SWITCH" "$@"; }

### Hosts

# each FUNCTION HOST...: calls it for all of them at the same time.
each() {
  local function=$1 name pid pids=(); shift
  for name in "$@"; do "$function" "$name" & pids+=($!); done
  for pid in "${pids[@]}"; do wait "$pid" || exit 1; done
}

# start_host NAME: plugs NAME into the switch and boots it. Its address is derived from its number.
start_host() {
  local name=$1 home=$DIR/hosts/$1 ns; ns=$(netns_of "$name")
  number_host "$name"
  mkdir -p "$home/run/swarm" "$home/state" "$home/srv"
  [ -d "$home/bin" ] || install_programs "$name" "$(cat "$DIR/checkout" 2>/dev/null || true)"
  [ ! -f "$DIR/disk" ] || mountpoint -q "$home/state" ||
    mount -t tmpfs -o "size=$(cat "$DIR/disk")" tmpfs "$home/state"
  ip netns add "$ns"
  ip -n "$SWITCH" link add "h-$name" type veth peer name eth0 netns "$ns"
  ip -n "$SWITCH" link set "h-$name" master br0 up
  ip -n "$ns" link set lo up
  add_addresses "$ns" eth0 "$(sed 's/.*[.:]//' "$home/address")"
  ip -n "$ns" link set eth0 up
  ip -n "$ns" route add default via "$(address 1)"
  boot_host "$name"
}

# Gives a new host the address after the last one.
number_host() {
  [ ! -f "$DIR/hosts/$1/address" ] || return 0
  mkdir -p "$DIR/hosts/$1"
  address "$(next_number)" >"$DIR/hosts/$1/address"
}

next_number() {
  local last
  last=$(cat "$DIR"/hosts/*/address 2>/dev/null | sed 's/.*[.:]//' | sort -n | tail -1)
  echo "$((${last:-10} + 1))"
}

# PID 1 of a host reaps what is orphaned in it. When it dies, the kernel ends the whole host.
boot_host() {
  local name=$1 home=$DIR/hosts/$1
  rm -rf "$home/run"; mkdir -p "$home/run/swarm" "$home/run/netns"
  nsenter --net="/run/netns/$(netns_of "$name")" \
    unshare --mount --uts --pid --mount-proc --kill-child=SIGKILL setsid bash -c "
      mount --bind '$home/run' /run
      mkdir -p /var/lib/swarm && mount --bind '$home/state' /var/lib/swarm
      mount --bind '$DIR/resolv.conf' /etc/resolv.conf
      $(declare -f mount_srv); mount_srv '$home' '$REPO' '$DIR'
      mount -t tmpfs tmpfs /dev/shm
      hostname '$name'
      trap : TERM INT HUP
      touch /run/booted
      while :; do sleep 3600 & wait; done" </dev/null >"$home/boot.log" 2>&1 &
  echo $! >"$home/pid"
  wait_for "$name to boot" test -f "$home/run/booted"
  pgrep -P "$(cat "$home/pid")" | head -1 >"$home/init"
  start_daemon "$name"
}

# mount_srv HOME PATH...: mounts the host's own /srv. A PATH below the machine's /srv stays visible.
mount_srv() {
  local home=$1 path; shift
  for path in "$@"; do
    [[ $path != /srv/* ]] || { mkdir -p "$home$path" && mount --bind "$path" "$home$path"; }
  done
  mkdir -p /srv && mount --rbind "$home/srv" /srv
}

host_pid() { cat "$DIR/hosts/$1/init" 2>/dev/null || true; }

# Proxies and extra CAs are for the machine's network. Loading the CAs triples the start-up time of Node.js.
in_host() {
  local name=$1 pid; shift
  pid=$(host_pid "$name")
  alive "$pid" || die "$name is off; start it with: ./cluster.sh restart $name"
  nsenter --target "$pid" --net --mount --uts --pid \
    env -u HTTP_PROXY -u HTTPS_PROXY -u NO_PROXY -u http_proxy -u https_proxy -u no_proxy -u NODE_EXTRA_CA_CERTS \
      "PATH=$DIR/hosts/$name/bin:$DIR/runtimes/bin:$PATH" SWARM_HOST=unix:///run/swarm/swarmd.sock DOCKER_HOST=unix:///run/swarm/swarmd.sock \
      DOCKER_BUILDKIT=0 "$@"
}

# start_journal FIFO FILE: stands in for journald, so that swarmd logs as it does under systemd. It adds
# the time to each line, and ends when the last writer has closed the FIFO.
start_journal() {
  rm -f "$1"; mkfifo "$1"
  # shellcheck disable=SC2016 # The inner shell expands these.
  TZ=UTC LC_ALL=C setsid -f bash -c 'while IFS= read -r line; do
    now=$EPOCHREALTIME; printf "%(%FT%T)T.%.3sZ %s\n" "${now%.*}" "${now#*.}" "$line"
  done <"$0"' "$1" </dev/null >>"$2" 2>&1
}

# The daemon gets no login's variables, like a service of systemd.
start_daemon() {
  local name=$1 home=$DIR/hosts/$1 output journal=
  rm -f "$home/run/swarm/swarmd.pid"
  output=$home/swarmd.log
  if [ -f "$home/bin/.journal" ]; then
    output=$home/journal
    start_journal "$output" "$home/swarmd.log"
    journal=$(stat -c %d:%i "$output")
  fi
  # The daemon must be a child of the host's PID 1, not of nsenter: a parent outside would be stopped
  # with it by freeze, and would then keep the host from ending.
  # shellcheck disable=SC2086 # SWARMD_FLAGS holds several words.
  in_host "$name" env -u HOME -u USER -u LOGNAME -u SHELL -u TERM -u SWARM_HOST -u DOCKER_HOST "JOURNAL_STREAM=$journal" \
    sh -c 'setsid sh -c "echo \$\$ >/run/swarm/swarmd.pid; exec \"\$@\"" swarmd "$@" &' swarmd \
    "${SWARM_LAB_DAEMON:-$home/bin/swarmd}" --state-dir /var/lib/swarm --run-dir /run/swarm \
    --cgroup-parent "/$LAB-lab/$name" --insecure-registry "$(registry)" ${SWARMD_FLAGS:-} \
    </dev/null >>"$output" 2>&1
  rm -f "$home/journal" # Both ends are open.
  (wait_for "swarmd on $name (see: ./cluster.sh logs $name)" api_answers "$name") ||
    { tail -n 5 "$home/swarmd.log" >&2; exit 1; }
}

api_answers() { curl -fs --max-time 2 --unix-socket "$DIR/hosts/$1/run/swarm/swarmd.sock" http://d/_ping; }

daemon_pid() { cat "$DIR/hosts/$1/run/swarm/swarmd.pid" 2>/dev/null || true; }

# Ends a host at once: its PID 1 is the child of the recorded process.
stop_host() {
  local name=$1 pid; pid=$(cat "$DIR/hosts/$name/pid" 2>/dev/null || true)
  alive "$pid" && kill -9 "$pid" 2>/dev/null || true
  alive "$(host_pid "$name")" && kill -9 "$(host_pid "$name")" 2>/dev/null || true
  thaw_cgroups "/$LAB-lab/$name"
  wait_for "$name to end" is_off "$name"
  # The kernel reuses PIDs: a second stop must not kill an unrelated process.
  rm -f "$DIR/hosts/$name"/{pid,init}
}

# With cgroup v1, the processes of a paused container die only when they are thawed.
thaw_cgroups() {
  local state
  for state in "/sys/fs/cgroup/freezer$1"/*/freezer.state; do
    [ ! -f "$state" ] || echo THAWED 2>/dev/null >"$state" || true
  done
}

is_off() { no_processes "$(netns_of "$1")" && ! alive "$(host_pid "$1")"; }

no_processes() { [ -z "$(ip netns pids "$1" 2>/dev/null)" ]; }

power_off() { stop_host "$1"; unplug_host "$1"; }

# Its kernel forgets everything: the next start finds neither devices nor rules.
unplug_host() {
  local ns; ns=$(netns_of "$1")
  [ -e "/run/netns/$ns" ] && ip netns pids "$ns" | xargs -r kill -9 2>/dev/null || true
  ip -n "$SWITCH" link del "h-$1" 2>/dev/null || true
  [ -e "/run/netns/$ns" ] && ip netns del "$ns" || true
  remove_cgroups "/$LAB-lab/$1"
}

# Kills nothing: the processes are gone, or dying, and leaving its group is the last that a process does.
remove_cgroups() {
  local root
  for root in /sys/fs/cgroup /sys/fs/cgroup/*; do
    [ -d "$root$1" ] && (wait_for "the cgroup $root$1 to be empty" remove_cgroup "$root$1") || true
  done
}

remove_cgroup() { find "$1" -depth -type d -exec rmdir {} +; [ ! -d "$1" ]; }

### The swarm

# join_host NAME ROLE: makes the first manager's swarm, or joins it.
join_host() {
  local name=$1 role=$2 leader token
  leader=$(first_manager)
  if [ "$name" = "$leader" ]; then
    swarmctl_on "$name" init --advertise-addr "$(cat "$DIR/hosts/$name/address")"
    return
  fi
  token=$(swarmctl_on "$leader" join-token -q "$role")
  swarmctl_on "$name" join --token "$token" --advertise-addr "$(cat "$DIR/hosts/$name/address")" \
    "$(in_url "$(cat "$DIR/hosts/$leader/address")"):2377"
}

swarmctl_on() { local name=$1; shift; in_host "$name" swarmctl "$@"; }

host_names() { # host_names ROLE COUNT: manager, or manager-1 manager-2 …; worker-1 …
  if [ "$1" = manager ] && [ "$2" = 1 ]; then echo manager; return; fi
  local i; for ((i = 1; i <= $2; i++)); do echo "$1-$i"; done
}

deploy_demo() {
  local leader name url create route=(); leader=$(first_manager)
  # The lab may run a release without routes.
  [[ $(swarmctl_on "$leader" service create --help) != *--route* ]] || route=(--route "$DEMO_HOST:80")
  create=(service create --name web --replicas 2 --publish 8080:80 "${route[@]}" "$(registry)/whoami")
  say "deploying the demo: swarmctl ${create[*]}"
  swarmctl_on "$leader" "${create[@]}"
  say "asking port 8080 of every host, from $(address 1)"
  for name in $(hosts | sort -V); do
    url=http://$(in_url "$(cat "$DIR/hosts/$name/address")"):8080/
    wait_for "$name to answer on 8080" client curl -gfs --max-time 2 "$url"
    echo "$name: $(client curl -gfs --max-time 2 "$url" | xargs)"
  done
  [ ${#route[@]} = 0 ] || request_demo_route
}

request_demo_route() {
  local name request
  swarmctl_on "$(first_manager)" cert root >"$DIR/root.pem"
  say "requesting https://$DEMO_HOST/ from every host, trusting $DIR/root.pem"
  for name in $(hosts | sort -V); do
    request=(client curl -fs --max-time 15 --noproxy '*' --cacert "$DIR/root.pem" -o /dev/null
      --connect-to "::$(in_url "$(cat "$DIR/hosts/$name/address")"):" "https://$DEMO_HOST/")
    wait_for "$name to answer on 443" "${request[@]}"
    echo "$name: $("${request[@]}" -w 'HTTP/%{http_version} %{http_code}')"
  done
}

client() { in_switch "$@"; }

### Commands

up() {
  local managers=1 workers=2 bare='' disk='' ipv6='' no_registry='' clocks='' checkout='' name names images others=()
  while [ $# -gt 0 ]; do
    case $1 in
      --managers) managers=${2:-}; shift 2 ;;
      --workers) workers=${2:-}; shift 2 ;;
      --host)
        [[ ${2:-} =~ ^[a-z][a-z0-9-]{0,12}$ && ! $2 =~ ^(manager|worker) ]] ||
          die "--host takes up to 13 lowercase letters, digits and hyphens, not starting with manager or worker"
        others+=("$2"); shift 2 ;;
      --bare) bare=1; shift ;;
      --disk) disk=${2:-}; shift 2 ;;
      --checkout) checkout=${2:-}; command_of swarmd "$checkout" >/dev/null; shift 2 ;;
      --clocks) clocks=1; shift ;;
      --ipv6) ipv6=1; shift ;;
      --no-registry) no_registry=1; shift ;;
      *) die "unknown option '$1' for up; there are --managers N, --workers N, --host NAME, --disk SIZE, --ipv6, --clocks, --checkout DIR, --no-registry and --bare" ;;
    esac
  done
  [[ $managers =~ ^[0-9]+$ && $workers =~ ^[0-9]+$ && ($managers -gt 0 || -n $bare) ]] ||
    die "--managers and --workers take a number, at least one manager"
  [ -z "$no_registry" ] || [ -n "$bare" ] || die "--no-registry requires --bare: the demo pulls from the registry"
  [ ${#others[@]} = 0 ] || [ -n "$bare" ] || die "--host requires --bare: the demo needs every host in the swarm"
  [ -z "$(hosts)" ] || die "the lab is up already: $(hosts | xargs). Stop it with: ./cluster.sh down"
  [ -z "${SWARM_RUNTIMES:-}" ] || [ -x "$SWARM_RUNTIMES/bin/containerd" ] ||
    die "$SWARM_RUNTIMES has no bin/containerd; run: test/support/fetch-runtimes.sh $SWARM_RUNTIMES"
  prepare up
  [ -z "$clocks" ] || require_libfaketime
  mkdir -p "$DIR/hosts"
  [ -z "${SWARM_RUNTIMES:-}" ] || ln -s "$(realpath "$SWARM_RUNTIMES")" "$DIR/runtimes"
  [ -z "$checkout" ] || realpath "$checkout" >"$DIR/checkout"
  [ -z "$disk" ] || echo "$disk" >"$DIR/disk"
  [ -z "$clocks" ] || touch "$DIR/clocks"
  [ -z "$ipv6" ] || touch "$DIR/ipv6"
  [ -z "$no_registry" ] || touch "$DIR/no-registry"
  start_switch
  push_images & images=$!
  mapfile -t names < <(host_names manager "$managers"; host_names worker "$workers")
  for name in "${names[@]}" "${others[@]}"; do number_host "$name"; done
  say starting "${names[@]}" "${others[@]}"
  each start_host "${names[@]}" "${others[@]}"
  wait "$images" || die "pushing the images to the lab's registry failed"
  [ -n "$bare" ] && return
  for name in "${names[@]}"; do
    join_host "$name" "${name%%-*}" >"$DIR/hosts/$name/join.log" || die "$name did not join: $(cat "$DIR/hosts/$name/join.log")"
  done
  swarmctl_on "$(first_manager)" node ls
  deploy_demo
  echo
  echo "The swarm is up. Try:"
  echo "  ./cluster.sh exec $(first_manager) swarmctl service ps web"
  echo "  eval \"\$(./cluster.sh env $(first_manager))\" && docker node ls"
  [ -x "$RESTIC" ] || echo "  ./cluster.sh prepare   # installs restic, to try backups"
  echo "  ./cluster.sh down"
}

down() {
  local name names
  mapfile -t names < <(hosts)
  each power_off "${names[@]}"
  alive "$(cat "$DIR/registry.pid" 2>/dev/null || true)" && kill "$(cat "$DIR/registry.pid")" 2>/dev/null || true
  if [ -e "/run/netns/$SWITCH" ]; then
    ip netns pids "$SWITCH" | xargs -r kill -9 2>/dev/null || true
    wait_for "the registry to end" no_processes "$SWITCH"
    ip netns del "$SWITCH"
  fi
  remove_cgroups "/$LAB-lab"
  for name in $(hosts); do
    ! mountpoint -q "$DIR/hosts/$name/state" || umount "$DIR/hosts/$name/state"
  done
  rm -rf "$DIR"
}

status() {
  local name state
  for name in $(hosts | sort -V); do
    if ! alive "$(host_pid "$name")"; then state=off
    elif ! api_answers "$name" >/dev/null; then state='up, swarmd does not answer'
    else state="up, swarm $(swarmctl_on "$name" info --format '{{.Swarm.LocalNodeState}}' 2>/dev/null || echo unknown)"
    fi
    printf '%-12s %-16s %s\n' "$name" "$(cat "$DIR/hosts/$name/address")" "$state"
  done
}

add() {
  local role=${1:-} n=1 name
  [[ $role = manager || $role = worker ]] || die "missing role; usage: ./cluster.sh add manager|worker"
  is_up
  prepare add
  while [ -d "$DIR/hosts/$role-$n" ]; do n=$((n + 1)); done
  name=$role-$n
  start_host "$name"
  [ "${2:-}" = --bare ] || join_host "$name" "$role"
  echo "$name"
}

load() {
  local name
  is_up
  [ $# -gt 0 ] || die "missing image; usage: ./cluster.sh load IMAGE[:TAG]..."
  prepare load
  (cd "$REPO" && node --import tsx test/support/lab/write-image.ts "$@") >"$DIR/images.tar"
  for name in $(hosts | grep '^manager'); do swarmctl_on "$name" load <"$DIR/images.tar"; done
  rm "$DIR/images.tar"
}

restart() {
  if alive "$(host_pid "$1")"; then
    in_host "$1" kill -0 "$(daemon_pid "$1")" 2>/dev/null && stop_daemon "$1"
    start_daemon "$1"
  else
    start_host "$1"
  fi
}

stop_daemon() {
  local pid; pid=$(daemon_pid "$1")
  in_host "$1" kill -TERM "$pid" 2>/dev/null || return 0
  wait_for "swarmd on $1 to stop" daemon_gone "$1" "$pid"
}

kill_daemon() {
  local pid; pid=$(daemon_pid "$1")
  in_host "$1" sh -c 'kill -9 "$0" 2>/dev/null' "$pid" ||
    die "swarmd is not running on $1; start it with: ./cluster.sh restart $1"
  wait_for "swarmd on $1 to end" daemon_gone "$1" "$pid"
}

daemon_gone() { ! in_host "$1" kill -0 "$2" 2>/dev/null; }

set_clock() { # set_clock HOST OFFSET
  local file=$DIR/hosts/$1/clock
  [ -f "$DIR/clocks" ] || die "the hosts share the clock of this machine; start the lab with: ./cluster.sh up --clocks"
  [[ $2 =~ ^[+-][0-9]+$ ]] || die "the offset must be signed seconds, as in: ./cluster.sh clock $1 +3600"
  require_libfaketime
  echo "$2" >"$file.new" && mv "$file.new" "$file"
}

verb=${1:-}
[ $# -gt 0 ] && shift
case $verb in
  up) up "$@" ;;
  down) down ;;
  status) status ;;
  prepare) prepare prepare; install_restic ;;
  add) add "$@" ;;
  load) load "$@" ;;
  client) client "$@" ;;
  exec) is_host "${1:-}"; [ $# -gt 1 ] || die "missing command; usage: ./cluster.sh exec $1 COMMAND..."; in_host "$@" ;;
  env)
    is_host "${1:-}"
    echo "export DOCKER_HOST=unix://$DIR/hosts/$1/run/swarm/swarmd.sock"
    echo "export SWARM_HOST=unix://$DIR/hosts/$1/run/swarm/swarmd.sock"
    echo "export DOCKER_BUILDKIT=0"
    ;;
  logs) is_host "${1:-}"; [ "${2:-}" = -f ] && exec tail -n 100 -f "$DIR/hosts/$1/swarmd.log"; cat "$DIR/hosts/$1/swarmd.log" ;;
  kill) is_host "${1:-}"; kill_daemon "$1" ;;
  restart) is_host "${1:-}"; restart "$1" ;;
  install) is_host "${1:-}"; install_programs "$1" "${2:-}" ;;
  freeze) is_host "${1:-}"; in_host "$1" sh -c 'kill -STOP -1' ;;
  thaw) is_host "${1:-}"; in_host "$1" sh -c 'kill -CONT -1' ;;
  partition) is_host "${1:-}"; ip -n "$SWITCH" link set "h-$1" nomaster ;;
  heal) is_host "${1:-}"; ip -n "$SWITCH" link set "h-$1" master br0 ;;
  clock) is_host "${1:-}"; set_clock "$1" "${2:-}" ;;
  poweroff) is_host "${1:-}"; power_off "$1" ;;
  '' | help | -h | --help) sed -n '2,/^set -euo/p' "${BASH_SOURCE[0]}" | sed '$d; s/^# \{0,1\}//' ;;
  *) die "unknown command '$verb'; see ./cluster.sh --help" ;;
esac
