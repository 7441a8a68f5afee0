#!/usr/bin/env bash
# Docker 20.10.24 (Debian 12): `docker node ps ONE OTHER` shows the tasks of the first node twice.
#
# Guess: the command asks the engine for the tasks of each node, and shows them one after the other.
# Seen:  it adds each node to one filter and asks again, so the second question is for the tasks of both. With three nodes
#        those of the first come three times. 28.2.2 does the same.
# So:    ask for one node at a time before you count anything; the engine is not to blame.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download docker.io=20.10.24+dfsg1-1+deb12u1+b6 >/dev/null 2>&1
dpkg -x ./*.deb .

cat >engine.py <<'PYTHON'
import http.server, json, urllib.parse

# An engine of two nodes with one task each.
class Engine(http.server.BaseHTTPRequestHandler):
    def answer(self, body):
        self.send_response(200)
        self.send_header('Api-Version', '1.41')
        self.send_header('Content-Type', 'application/json')
        self.end_headers()
        if self.command != 'HEAD':
            self.wfile.write(json.dumps(body).encode())

    def do_HEAD(self):
        self.answer(None)

    def do_GET(self):
        url = urllib.parse.urlparse(self.path)
        _, _, kind, *names = url.path.split('/')
        if kind == 'nodes':
            self.answer({'ID': names[0], 'Description': {'Hostname': names[0]}})
        elif kind == 'services':
            self.answer({'ID': names[0], 'Spec': {'Name': 'web'}})
        elif kind == 'tasks':
            filters = json.loads(urllib.parse.parse_qs(url.query)['filters'][0])
            wanted = sorted(filters['node'])
            print('asked for the tasks of', *wanted, flush=True)
            self.answer([{'ID': f'task-on-{node}', 'ServiceID': 'web', 'NodeID': node, 'Slot': 1,
                          'DesiredState': 'running', 'Status': {'State': 'running'},
                          'Spec': {'ContainerSpec': {'Image': 'x'}}} for node in wanted])
        else:
            self.answer({})

    def log_message(self, *_):
        pass

server = http.server.HTTPServer(('127.0.0.1', 0), Engine)
with open('port', 'w') as file:
    file.write(str(server.server_port))
server.serve_forever()
PYTHON
python3 engine.py >asked &
engine=$!
trap 'kill $engine; rm -rf "$dir"' EXIT
until [ -s port ]; do sleep 0.1; done

shown=$(DOCKER_CONFIG="$dir" usr/bin/docker --host "tcp://127.0.0.1:$(cat port)" node ps --quiet --no-trunc one other)
cat asked
echo "$shown"
grep -qx 'asked for the tasks of one other' asked
[ "$(grep -c task-on-one <<<"$shown")" = 2 ] || { echo "it shows each task once now"; exit 1; }
echo "as seen before: the first node's task is there twice"
