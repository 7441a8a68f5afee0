#!/usr/bin/env bash
# tar-stream 3.2.2 (streamx 2.28.1) on Node.js 20: whoever ends a `pack` early has to listen to the entry too.
#
# Guess: when a pack is destroyed with an error in the middle of an entry, the callback of that entry gets
#        the error, and the `error` event of the pack tells everybody else.
# Seen:  the callback gets it, and the entry emits an `error` event of its own besides. Without a listener
#        there it is an uncaught exception, which ends the process, although pack and callback were listened
#        to. A client that hangs up during a download is enough.
# So:    give each entry an `error` listener, even an empty one.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts tar-stream@3.2.2 streamx@2.28.1

cat >probe.mjs <<'JS'
import tar from 'tar-stream';

process.on('uncaughtException', ({ message }) => console.log(`uncaught: ${message}`));
const pack = tar.pack();
pack.on('error', ({ message }) => console.log(`pack: ${message}`));
const entry = pack.entry({ name: 'file', size: 10 }, ({ message }) => {
  console.log(`callback: ${message}`);
});
if (process.argv[2]) entry.on('error', ({ message }) => console.log(`entry: ${message}`));
entry.write('half');
setImmediate(() => pack.destroy(new Error('reader left')));
JS

seen=$(node probe.mjs; node probe.mjs listen)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
callback: reader left
uncaught: reader left
pack: reader left
callback: reader left
entry: reader left
pack: reader left
SEEN
echo "as seen before: the entry of tar-stream 3.2.2 fails by itself"
