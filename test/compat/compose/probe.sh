#!/bin/sh
# shellcheck shell=dash disable=SC3045 # BusyBox's ash has `read -t` and `ulimit -a`.
# The main process of every container in the check. It reports to a FIFO, which orders the events of
# all containers. /control is mounted read-only, so that a stack does not take it for data.
#
# PROBE         the service's name
# PROBE_AWAITS  names to reach before it becomes healthy, in the first step
# PROBE_WARMUP  seconds until it becomes healthy
# PROBE_LINGER  seconds from the stop signal to its exit
# PROBE_JOB     set if it completes
PORT=8000
AWAIT_TIMEOUT_S=30
HEALTHY=/dev/shm/healthy

read -r run </proc/sys/kernel/random/uuid
read -r step </control/step
read -r handled </control/command
read -r paths <"/control/$PROBE.paths"
read -r dependencies <"/control/$PROBE.dependencies"
exec 3>/control/events 4<>/control/idle

# One write per event keeps it whole.
emit() { echo "$PROBE|$run|$1|$2|$3" >&3; }
fact() {
  local key="$1"
  set -f
  # shellcheck disable=SC2086 # Splitting joins the lines.
  set -- $2
  set +f
  emit fact "$key" "$*"
}
# Forks nothing, and a signal interrupts it.
pause() { read -r -t "$1" _ <&4; }
can() { if ("$@") >/dev/null 2>&1; then echo yes; else echo no; fi; }
append() { true >>"$1"; }
# Prints the service that answered, and the client's address as it saw it.
call() { printf 'GET /cgi-bin/index.cgi HTTP/1.0\r\n\r\n' | nc -w 3 "$1" "$PORT" 2>/dev/null | sed -n 's/^probe //p'; }
resolve() { nslookup -type=a "$1" 2>/dev/null | sed -n '3,$s/^Address: //p'; }

report_call() { # report_call KEY NAME
  answer=$(call "$2")
  fact "$1 $2" "${answer%% *}"
}

report_process() {
  fact arguments "$arguments"
  fact 'is PID 1' "$(can test $$ = 1)"
  fact user "$(id -u):$(id -g)"
  fact groups "$(id -G | tr ' ' '\n' | sort -n)"
  fact umask "$(umask)"
  fact directory "$PWD $(stat -c '%u:%g %a' .)"
  fact stdio "$(stat -Lc '%F %u %a,' /proc/$$/fd/[012])"
  fact oom_score_adj "$(cat /proc/$$/oom_score_adj)"
  fact devices "$(ls /dev)"
  fact 'root directory' "$(ls -A /)"
  tr '\n\0' '~\n' </proc/$$/environ | while read -r entry; do fact "env ${entry%%=*}" "${entry#*=}"; done
  grep -E '^(Cap|NoNewPrivs|Seccomp:|SigIgn)' /proc/$$/status | while read -r key value; do fact "${key%:}" "$value"; done
  sed -E '1d; s/^Max //; s/  +/:/' /proc/$$/limits | while IFS=: read -r key value; do fact "ulimit $key" "$value"; done
  for file in memory.max memory.low memory.swap.max cpu.max cpu.weight pids.max memory/memory.limit_in_bytes \
    memory/memory.soft_limit_in_bytes memory/memory.memsw.limit_in_bytes cpu/cpu.cfs_quota_us cpu/cpu.shares pids/pids.max; do
    [ ! -f "/sys/fs/cgroup/$file" ] || fact "cgroup ${file#*/}" "$(cat "/sys/fs/cgroup/$file")"
  done
}

report_files() {
  for path in $paths /etc/hosts /etc/hostname /etc/resolv.conf; do
    fact "owner $path" "$(stat -c %u:%g "$path")"
    fact "mode $path" "$(stat -c %a "$path")"
    fact "flags $path" "$(awk -v path="$path/" 'index(path, $5 "/") == 1 { flags = $6 } END { print flags }' /proc/$$/mountinfo | grep -oE 'no(exec|suid|dev)')"
    if [ -d "$path" ]; then
      fact "entries $path" "$(ls "$path")"
      fact "writable $path" "$(can append "$path/.written")"
    else
      fact "readable $path" "$(can cat "$path")"
      fact "writable $path" "$(can append "$path")"
    fi
  done
  for path in /dev/shm /scratch; do
    [ ! -d $path ] || fact "size $path" "$(stat -fc '%b*%S' $path)"
  done
}

report_network() {
  fact hostname "$(hostname) $(cat /etc/hostname /proc/sys/kernel/domainname)"
  fact 'hostname -f' "$(hostname -f)"
  fact 'hostname -i' "$(hostname -i)"
  # By name, since Compose writes `extra_hosts` in random order.
  awk '{ for (i = 2; i <= NF; i++) all[$i] = all[$i] " " $1 } END { for (name in all) print name all[name] }' /etc/hosts |
    while read -r name addresses; do fact "hosts $name" "$addresses"; done
  fact resolver "$(grep '^[a-z]' /etc/resolv.conf)"
  fact interfaces "$(ip -o -4 addr | awk '$2 != "lo" { sub("/.*", "", $4); print $2, $4 }' | sort)"
  fact 'has IPv6' "$(can grep -q '^[23]\|^fd' /proc/net/if_inet6)"
  fact loopback "$(ip -o addr show lo | awk '{ print $4 }')"
  fact MTU "$(cat /sys/class/net/eth0/mtu)"
  fact 'default route' "$(ip route | awk '$1 == "default" { print $3 }')"
  for key in core/somaxconn ipv4/ip_unprivileged_port_start ipv4/ping_group_range ipv4/tcp_keepalive_time ipv4/ip_local_port_range; do
    fact "sysctl $key" "$(cat "/proc/sys/net/$key")"
  done
}

report_names() {
  while read -r kind name; do
    report_call call "$name"
    if [ "$kind" != service ] || [ -z "$answer" ]; then continue; fi
    addresses=$(resolve "$name")
    fact "source $name" "${answer#* }"
    fact "resolve $name" "$addresses"
    fact "reverse $name" "$(for address in $addresses; do nslookup "$address" | sed -n 's/.*name = //p'; done | sort)"
    fact "ping $name" "$(can ping -c 1 -W 2 "$name")"
    fact "closed port $name" "$(nc -w 3 "$name" 9 2>&1 </dev/null | sed 's/.*: //')"
  done <"/control/$PROBE.names"
}

# Each run leaves a marker in every directory that it can write.
report_markers() {
  for path in $paths; do
    if [ -d "$path" ] && append "$path/.$PROBE@$step" 2>/dev/null; then
      emit markers "$path" "$(cd "$path" && echo ".$PROBE"@*)"
    fi
  done
}

await_names() {
  local end=$(($(date +%s) + AWAIT_TIMEOUT_S))
  for name in $PROBE_AWAITS; do
    while [ -z "$(call "$name")" ] && [ "$(date +%s)" -lt $end ]; do pause 1; done
    report_call 'call before healthy' "$name"
  done
  # A peer that timed out too must not find this container healthy.
  [ "$(date +%s)" -lt $end ] || pause 8
}

stop() {
  emit signal "$1"
  for name in $dependencies; do report_call 'call while stopping' "$name"; done
  sleep "${PROBE_LINGER:-3}"
  emit exit
  exit 0
}

for signal in HUP INT QUIT TERM USR1 WINCH; do
  # shellcheck disable=SC2064 # Each trap names its signal.
  trap "received=$signal" "$signal"
done
arguments=$(printf '[%s]' "$@")
emit start "$(hostname)" "$(ip -o -4 addr | awk '$2 != "lo" { sub("/.*", "", $4); printf "%s ", $4 }')"
report_markers
if [ "$step" = up ] && grep -q 127.0.0.11 /etc/resolv.conf; then
  for name in $PROBE $dependencies; do fact "resolves at start $name" "$(can test -n "$(resolve "$name")")"; done
fi
if [ -n "$PROBE_JOB" ]; then
  emit exit
  exit 0
fi
httpd -p "0.0.0.0:$PORT" -h /www
[ "$step" != up ] || await_names
[ -z "$PROBE_WARMUP" ] || pause "$PROBE_WARMUP"
emit healthy
append $HEALTHY

while [ -z "$received" ]; do
  pause 0.3
  read -r command </control/command
  [ "$command" != "$handled" ] || continue
  handled=$command
  case $command in
    crash*) emit exit && exit 1 ;;
    survey*) (report_process; report_files; report_network; report_names) 2>/dev/null ;;
    call*) for name in $dependencies; do report_call call "$name"; done ;;
  esac
  emit answered
done
stop "$received"
