#!/usr/bin/env bash
# Linux 6.18, icmplib 3.0.4 (Python): in a new network namespace root cannot ping the way that needs no privileges.
#
# Guess: `privileged=False` asks for less, so root can always use it; and root in a new namespace may do all there.
# Seen:  "Permission denied", while `privileged=True` works. Datagram sockets for ICMP are for the groups of
#        net.ipv4.ping_group_range, root's among them. Each namespace begins with "1 0", which is nobody, whatever the host
#        has; systemd sets it on hosts and container engines in containers, so it shows in namespaces made by hand only.
# So:    set net.ipv4.ping_group_range in each namespace that you make, or use raw sockets there.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
python3 -m venv "$dir/venv"
"$dir/venv/bin/pip" install -q --disable-pip-version-check icmplib==3.0.4
cat >"$dir/ping.py" <<'PYTHON'
import sys
from icmplib import ping, ICMPLibError
try:
    answer = ping("127.0.0.1", count=1, timeout=5, privileged=sys.argv[1] == "True")
    print(f"privileged={sys.argv[1]}: {'answered' if answer.is_alive else 'no answer'}")
except ICMPLibError as error:
    print(f"privileged={sys.argv[1]}: {type(error).__name__}")
PYTHON

seen=$(unshare --net bash -c '
  ip link set lo up
  for privileged in True False; do "$0/venv/bin/python" "$0/ping.py" $privileged; done
  echo "with the groups 0 to 0:"
  echo "0 0" >/proc/sys/net/ipv4/ping_group_range
  "$0/venv/bin/python" "$0/ping.py" False' "$dir")
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
privileged=True: answered
privileged=False: SocketPermissionError
with the groups 0 to 0:
privileged=False: answered
SEEN
echo "as seen before: root cannot open a datagram socket for ICMP in a new namespace"
