#!/usr/bin/env bash
# @grpc/grpc-js 1.14.7 on Node.js 20: a client that had no processor for a while drops a connection that is well.
#
# Guess: keepalive ends a connection whose other side has not answered within `grpc.keepalive_timeout_ms`.
# Seen:  it also ends one whose other side has answered at once. The event loop looks at timers before it reads
#        sockets: when the process stood still for longer than the timeout, the answer is there, and is not read.
# So:    give the timeout more than the longest time for which the process may stand still, or wait for a
#        processor. A host with too much to do otherwise loses all its connections again and again.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @grpc/grpc-js@1.14.7

cat >probe.cjs <<'JS'
const { fork } = require('node:child_process');
const grpc = require('@grpc/grpc-js');

const same = (bytes) => bytes;
const talk = {
  path: '/probe/talk',
  requestStream: true,
  responseStream: true,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
};

function serve() {
  const server = new grpc.Server();
  const hello = (call) => call.on('error', () => {}).write(Buffer.from('hello'));
  server.addService({ talk }, { talk: hello });
  const insecure = grpc.ServerCredentials.createInsecure();
  server.bindAsync('127.0.0.1:0', insecure, (_error, port) => process.send(port));
}

/** Has a stream for twelve seconds, in which it stands still for `stillMs` in each turn of the event loop. */
function call(port, stillMs, end) {
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), {
    'grpc.keepalive_time_ms': 1000,
    'grpc.keepalive_timeout_ms': 1000,
  });
  const stream = client.makeBidiStreamRequest(talk.path, same, same);
  const over = Date.now() + 12_000;
  const turn = () => {
    const until = Date.now() + stillMs;
    while (Date.now() < until);
    if (Date.now() > over) end('the connection stands');
    else setImmediate(turn);
  };
  stream.on('error', ({ details }) => end(details));
  stream.once('data', turn);
}

if (process.argv[2] === 'server') serve();
else {
  const server = fork(__filename, ['server']);
  server.once('message', (port) =>
    call(port, Number(process.argv[2]), (what) => {
      console.log(`still for ${process.argv[2]} ms: ${what}`);
      server.kill();
      process.exit();
    }),
  );
}
JS

seen=$(node probe.cjs 5; node probe.cjs 1300)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
still for 5 ms: the connection stands
still for 1300 ms: Connection dropped
SEEN
echo "as seen before: keepalive of @grpc/grpc-js ends connections of a process that stood still"
