#!/bin/sh
# For SWARM_LAB_DAEMON: the host's swarmd with probe.cjs.
rm -f /run/swarm/probe.sock
NODE_OPTIONS="--require $(dirname "$0")/probe.cjs" exec swarmd "$@"
