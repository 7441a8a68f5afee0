#!/usr/bin/env bash
# Docker 20.10.24 (Debian 12), and 28 as well: the long form of --network is sent in small letters, values and all.
#
# Guess: `--network name=Back,driver-opt=key=IFNAME` sends the name and the value as they were written.
# Seen:  the engine is asked for the network `back`, with `key=ifname`. The short form `--network Back` keeps its capital.
# So:    an engine must take the word IFNAME of com.docker.network.endpoint.sysctls in any case.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download docker.io=20.10.24+dfsg1-1+deb12u1+b6 >/dev/null
dpkg -x ./*.deb .

cat >engine.py <<'PYTHON'
import http.server, json

class Engine(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body):
        self.send_response(status)
        self.send_header('Api-Version', '1.41')
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_HEAD(self):
        self.answer(200, b'')

    def do_POST(self):
        sent = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        endpoints = sent['NetworkingConfig']['EndpointsConfig'].values()
        options = [value for one in endpoints for value in (one.get('DriverOpts') or {}).values()]
        self.answer(201, json.dumps({'Id': ' '.join([sent['HostConfig']['NetworkMode'], *options])}).encode())

    def log_message(self, *_):
        pass

server = http.server.HTTPServer(('127.0.0.1', 0), Engine)
with open('port', 'w') as file:
    file.write(str(server.server_port))
server.serve_forever()
PYTHON
python3 engine.py &
engine=$!
trap 'kill $engine; rm -rf "$dir"' EXIT
until [ -s port ]; do sleep 0.1; done

# The engine answers with what it was asked for, in place of an id.
sent() { DOCKER_CONFIG="$dir" usr/bin/docker --host "tcp://127.0.0.1:$(cat port)" create --network "$1" image; }
short=$(sent Back)
long=$(sent name=Back,driver-opt=key=IFNAME)
echo "short form: $short; long form: $long"
[ "$short" = Back ]
[ "$long" = 'back ifname' ]
echo "as seen before: the long form arrives in small letters"
