#!/bin/sh
# reporter.sh URL NAME SIGNAL SECONDS [VIP_URL]: a container that tells the test how it is stopped.
# On SIGNAL it works for SECONDS more, and exits.
url=$1 name=$2 signal=$3 seconds=$4 vip=${5:-}
report() { curl -s -m 20 "$url/$name/$1"; }
finish() {
  report "$signal"
  # Its server still listens, so only a drained load balancer fails this.
  if [ -n "$vip" ]; then
    if curl -s -m 5 "$vip"; then report in-load-balancer; else report drained; fi
  fi
  sleep "$seconds"
  report finished
  exit 0
}
trap 'report TERM' TERM
trap finish "$signal"
busybox httpd -p 80 -h /data
report started
while :; do sleep 600 & wait; done
