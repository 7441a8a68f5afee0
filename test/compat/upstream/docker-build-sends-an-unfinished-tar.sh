#!/usr/bin/env bash
# Docker 20.10.24 (Debian 12): the context of a build whose Dockerfile lies outside of it is a tar without an end.
#
# Guess: what `docker build` sends is a whole tar: each file filled up to a block of 512 bytes, and two empty blocks at the end.
# Seen:  with `--file` outside of the context, the stream ends with the last byte of the last file. GNU tar calls it broken
#        ("Unexpected EOF in archive"), and so do libraries that insist on whole blocks.
# So:    who serves /build must take a last file that is complete as the end of the archive.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download docker.io=20.10.24+dfsg1-1+deb12u1+b6 >/dev/null
dpkg -x ./*.deb .
mkdir context
echo hello >context/file
echo 'FROM scratch' >Dockerfile

cat >engine.py <<'PYTHON'
import http.server

class Engine(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'

    def answer(self, status, body):
        self.send_response(status)
        self.send_header('Api-Version', '1.41')
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_HEAD(self):
        self.answer(200, b'')

    def do_GET(self):
        self.answer(200, b'{}')

    def do_POST(self):
        with open('sent.tar', 'wb') as file:
            while size := int(self.rfile.readline(), 16):
                file.write(self.rfile.read(size))
                self.rfile.readline()
        self.rfile.readline()
        self.answer(500, b'{"message":"received"}')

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

# The engine answers with an error, which ends `docker build` with 1.
said=$(DOCKER_BUILDKIT=0 DOCKER_CONFIG="$dir" usr/bin/docker --host "tcp://127.0.0.1:$(cat port)" \
  build --file Dockerfile context 2>&1) || true
grep received <<<"$said"
size=$(stat -c %s sent.tar)
echo "$size bytes, $((size % 512)) of them in the last block"
if said=$(tar -tf sent.tar 2>&1); then
  echo "the archive is whole now" && exit 1
fi
grep 'Unexpected EOF in archive' <<<"$said"
echo "as seen before: the archive ends with its last file"
