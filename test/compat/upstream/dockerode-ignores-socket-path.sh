#!/usr/bin/env bash
# dockerode 5.0.1 (docker-modem 5.x) on Node.js 20: a socket that is named in the constructor is not used
# while DOCKER_HOST names a TCP address.
#
# Guess: `new Docker({ socketPath })` talks to that socket; the environment only fills in what is left out.
# Seen:  the call goes to the host of DOCKER_HOST, without a word. A program that means the engine of its
#        own machine changes another one, if its user has DOCKER_HOST set. The same constructor with `host`
#        and `port` does win over the environment.
# So:    remove DOCKER_HOST from the environment before you name a socket, or pass `host: undefined` too.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts dockerode@5.0.1

cat >probe.mjs <<'JS'
import http from 'node:http';
import Docker from 'dockerode';

const serve = (name, where) =>
  new Promise((resolve) => {
    const server = http.createServer((_, answer) => answer.end(JSON.stringify({ name })));
    server.listen(where, () => resolve(server));
  });
const other = await serve('the host of DOCKER_HOST', { host: '127.0.0.1', port: 0 });
const third = await serve('the named host', { host: '127.0.0.1', port: 0 });
const local = await serve('the named socket', { path: `${process.cwd()}/docker.sock` });
process.env.DOCKER_HOST = `tcp://127.0.0.1:${other.address().port}`;
const socketPath = `${process.cwd()}/docker.sock`;
const ask = async (options) => (await new Docker(options).version()).name;
console.log(`socketPath: ${await ask({ socketPath })}`);
console.log(`socketPath, host undefined: ${await ask({ socketPath, host: undefined })}`);
console.log(`host and port: ${await ask({ host: '127.0.0.1', port: third.address().port })}`);
for (const server of [other, third, local]) server.close();
JS

seen=$(node probe.mjs)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
socketPath: the host of DOCKER_HOST
socketPath, host undefined: the named socket
host and port: the named host
SEEN
echo "as seen before: dockerode 5.0.1 prefers DOCKER_HOST to socketPath"
