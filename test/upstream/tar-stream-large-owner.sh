#!/usr/bin/env bash
# tar-stream 3.2.2 on Node.js 20: an owner's number above 262,143 becomes 262,143 in the archive.
#
# Guess: a header has room for seven octal digits, up to 2,097,151; what is larger gets a record before the
#        file, as long names do, or is refused.
# Seen:  six digits are used, and a larger number is written as six sevens, without an error: the file
#        belongs to somebody else when it is unpacked. Directory services and mapped users have such numbers.
# So:    hand them over as `pax: { uid: '…', gid: '…' }` too, and read them there: `extract` does not.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts tar-stream@3.2.2

cat >probe.mjs <<'JS'
import tar from 'tar-stream';

const pack = tar.pack();
const uid = 300_000;
pack.entry({ name: 'plain', uid }, '');
pack.entry({ name: 'record', uid, pax: { uid: `${uid}` } }, '');
pack.finalize();
for await (const entry of pack.pipe(tar.extract())) {
  const { name, uid, pax } = entry.header;
  console.log(name, uid, pax?.uid ?? '-');
  entry.resume();
}
JS

seen=$(node probe.mjs)
echo "$seen"
diff - <(echo "$seen") <<'SEEN'
plain 262143 -
record 262143 300000
SEEN
