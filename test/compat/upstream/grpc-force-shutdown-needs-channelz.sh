#!/usr/bin/env bash
# @grpc/grpc-js 1.14.7 on Node.js 20: `forceShutdown` ends no call of a server that keeps no statistics.
#
# Guess: `grpc.enable_channelz: 0` only saves the counting; `forceShutdown` cancels all calls either way.
# Seen:  without channelz the port closes, but streams that are open go on being served. The connections that
#        `forceShutdown` closes are those which were noted for the statistics.
# So:    whoever switches channelz off closes the connections of a server by other means.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @grpc/grpc-js@1.14.7

cat >probe.cjs <<'JS'
const grpc = require('@grpc/grpc-js');

const channelz = Number(process.argv[2]);
const same = (bytes) => bytes;
const echo = {
  path: '/probe/echo',
  requestStream: true,
  responseStream: true,
  requestDeserialize: same,
  responseSerialize: same,
};
const end = (what) => {
  console.log(`channelz ${channelz}: ${what}`);
  process.exit();
};

const server = new grpc.Server({ 'grpc.enable_channelz': channelz });
server.addService({ echo }, { echo: (call) => call.on('data', (bytes) => call.write(bytes)) });
server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (_error, port) => {
  const options = { 'grpc.enable_http_proxy': 0 };
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), options);
  const stream = client.makeBidiStreamRequest(echo.path, same, same);
  stream.on('error', () => end('the call has ended'));
  stream.once('data', () => {
    server.forceShutdown();
    stream.once('data', () => end('the server still answers'));
    setTimeout(() => stream.write(Buffer.from('after')), 1000);
  });
  stream.write(Buffer.from('before'));
});
JS

seen=$(node probe.cjs 1; node probe.cjs 0)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
channelz 1: the call has ended
channelz 0: the server still answers
SEEN
echo "as seen before: forceShutdown of @grpc/grpc-js ends no call without channelz"
