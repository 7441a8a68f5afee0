#!/usr/bin/env bash
# dockerode 5.0.1 (docker-modem 5.x): followProgress calls a failed pull, push or build a success.
#
# Guess: `docker.modem.followProgress(stream, onFinished)` gives `onFinished` an error when the engine ends the
#        stream with `{"error": …}`, which is how it reports what fails after the first line.
# Seen:  the first argument is null. The failure is an ordinary element of the list in the second one.
# So:    look for `error` in the last element yourself; who serves such streams answers with a status for as
#        long as it can, since that is what these programs notice.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts dockerode@5.0.1

cat >probe.mjs <<'JS'
import http from 'node:http';
import Docker from 'dockerode';

delete process.env.DOCKER_HOST;
const lines = [{ status: 'Pulling from library/x', id: 'latest' }, { error: 'the disk is full' }];
const server = http.createServer((_, answer) => {
  answer.end(lines.map((line) => `${JSON.stringify(line)}\r\n`).join(''));
});
server.listen(0, '127.0.0.1', async () => {
  const docker = new Docker({ host: '127.0.0.1', port: server.address().port });
  const stream = await docker.pull('x');
  docker.modem.followProgress(stream, (error, output) => {
    console.log(`error: ${error}`);
    console.log(`last element: ${JSON.stringify(output.at(-1))}`);
    server.close();
    server.closeAllConnections();
  });
});
JS

seen=$(node probe.mjs)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
error: null
last element: {"error":"the disk is full"}
SEEN
echo "as seen before: dockerode 5.0.1 does not tell that a pull failed"
