#!/usr/bin/env bash
# Docker Compose 2.40.1 (conda-forge): the label com.docker.compose.replace has no id.
#
# Guess: a container that Compose makes anew has the id of the one before it in this label.
# Seen:  it has SERVICE-NUMBER, `db-1`, which is neither the id nor the name of any container.
# So:    find the one before by the labels of project, service and number.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge docker-compose=2.40.1 >/dev/null

cat >engine.py <<'PYTHON'
import http.server, json

LABELS = {'project': 'shop', 'service': 'db', 'container-number': '1', 'oneoff': 'False', 'config-hash': 'old'}
OLD = {'Id': 'a' * 64, 'Names': ['/shop-db-1'], 'State': 'running', 'NetworkSettings': {'Networks': {}},
       'Labels': {f'com.docker.compose.{key}': value for key, value in LABELS.items()}}

# An engine with one container, which tells what a new one is labelled with and makes none.
class Engine(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body):
        self.send_response(status)
        self.send_header('Api-Version', '1.47')
        self.send_header('Content-Type', 'application/json')
        self.end_headers()
        if self.command != 'HEAD':
            self.wfile.write(json.dumps(body).encode())

    def do_GET(self):
        self.answer(200, [OLD] if '/containers/json' in self.path else {'Id': 'sha256:' + 'b' * 64, 'ApiVersion': '1.47'})

    do_HEAD = do_GET

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        print(body['Labels']['com.docker.compose.replace'], flush=True)
        self.answer(400, {'message': 'seen enough'})

    def log_message(self, *_):
        pass

server = http.server.HTTPServer(('127.0.0.1', 0), Engine)
with open('port', 'w') as file:
    file.write(str(server.server_port))
server.serve_forever()
PYTHON
python3 engine.py >label &
engine=$!
trap 'kill $engine; rm -rf "$dir"' EXIT
until [ -s port ]; do sleep 0.1; done

echo 'services: {db: {image: x, network_mode: none}}' >compose.yml
DOCKER_CONFIG="$dir" DOCKER_HOST="tcp://127.0.0.1:$(cat port)" env/bin/docker-compose -p shop up -d || true
[ "$(cat label)" = db-1 ] || { echo "the label is '$(cat label)' now"; exit 1; }
echo "as seen before: the label is db-1"
