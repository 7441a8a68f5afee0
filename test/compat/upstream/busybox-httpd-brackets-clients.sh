#!/usr/bin/env bash
# BusyBox 1.35.0 (Debian 12): its httpd gives CGI programs the client's address in brackets when it listens on IPv6.
#
# Guess: REMOTE_ADDR is a plain address, as RFC 3875 has it: `127.0.0.1` or `::1`.
# Seen:  `[::ffff:127.0.0.1]` and `[::1]` with `-p [::]:PORT`, and with `-p PORT` too where the kernel has IPv6.
#        With `-p 0.0.0.0:PORT` it is `127.0.0.1`. So the same image tells clients apart by other words when its host gets
#        IPv6: lists of allowed addresses, logs and `case $REMOTE_ADDR in 10.*)` stop matching without an error.
# So:    take the brackets and `::ffff:` away before you compare, or listen on 0.0.0.0.
set -euo pipefail
dir=$(mktemp -d)
servers=()
trap 'kill "${servers[@]}" 2>/dev/null || true; rm -rf "$dir"' EXIT
cd "$dir"
apt-get download busybox=1:1.35.0-4+deb12u1+b1 >/dev/null 2>&1
dpkg-deb -x busybox_*.deb root
mkdir -p www/cgi-bin
printf '#!/bin/sh\nprintf "\\r\\n%%s\\n" "$REMOTE_ADDR"\n' >www/cgi-bin/who
chmod +x www/cgi-bin/who

serve() { # ADDRESS PORT
  root/bin/busybox httpd -f -h www -p "$1:$2" &
  servers+=($!)
  until (exec 3<>"/dev/tcp/127.0.0.1/$2") 2>/dev/null; do sleep 0.1; done
}
ask() { node -e 'fetch(process.argv[1]).then((a) => a.text()).then((t) => console.log(t.trim()))' "http://$1/cgi-bin/who"; }
port=$((20000 + RANDOM % 10000))
serve '[::]' "$port"
serve 0.0.0.0 $((port + 1))
seen="on IPv6, asked by IPv4: $(ask "127.0.0.1:$port")
on IPv6, asked by IPv6: $(ask "[::1]:$port")
on IPv4: $(ask "127.0.0.1:$((port + 1))")"
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
on IPv6, asked by IPv4: [::ffff:127.0.0.1]
on IPv6, asked by IPv6: [::1]
on IPv4: 127.0.0.1
SEEN
echo "as seen before: BusyBox writes REMOTE_ADDR with brackets"
