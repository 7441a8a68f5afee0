#!/bin/sh
# Runs in the guest: executes the test's commands, which arrive in base64 on a virtio port, one a line.
exec 3<>/dev/virtio-ports/test
export DEBIAN_FRONTEND=noninteractive HOME=/root
echo ready >&3
while read -r command <&3; do
  echo "$command" | base64 -d >/run/test-command
  timeout 900 sh -e /run/test-command </dev/null >/run/test-output 2>&1 3>&-
  echo "$? $(base64 -w0 /run/test-output)" >&3
done
