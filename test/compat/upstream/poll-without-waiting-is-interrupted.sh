#!/usr/bin/env bash
# poll(2) on Linux 6.18, called through koffi 3.3.4 on Node.js 20: a call that waits for nothing is interrupted
# by signals all the same.
#
# Guess: EINTR ends calls that wait. `poll` with a timeout of 0 never waits, so it answers with 0 or more.
# Seen:  when a signal with a handler arrives during the call, it fails with EINTR. Node.js has a handler for
#        SIGCHLD once it started a child, so any child that ends can do it, once in thousands of calls.
# So:    make the call again after EINTR, also where the timeout is 0.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund koffi@3.3.4

cat >probe.cjs <<'JS'
const { spawn } = require('node:child_process');
const { constants } = require('node:os');
const koffi = require('koffi');

const poll = koffi.load(null).func('int poll(void *fds, ulong count, int timeout)');
process.on('SIGUSR2', () => {});
const signals = spawn('sh', ['-c', `while kill -USR2 ${process.pid} 2>/dev/null; do :; done`]);
const seen = new Set();
const end = Date.now() + 20_000;
while (!seen.has('EINTR') && Date.now() < end) {
  for (let i = 0; i < 10_000; i++) {
    if (poll(Buffer.alloc(8), 0, 0) === 0) seen.add('0');
    else seen.add(koffi.errno() === constants.errno.EINTR ? 'EINTR' : 'another error');
  }
}
signals.kill('SIGKILL');
console.log(`poll with a timeout of 0: ${[...seen].sort().join(', ')}`);
process.exit();
JS

seen=$(node probe.cjs)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
poll with a timeout of 0: 0, EINTR
SEEN
echo "as seen before: a call of poll that waits for nothing can fail with EINTR"
