// Programs that write volumes. Each `write` appends a byte to /work/acks per acknowledged write. Each
// `check` verifies a copy of the volumes in /work, and prints how many writes that holds.
import { existsSync } from 'node:fs';

export const PYTHON = '/usr/bin/python3';
/** Give a busybox container the host's Python. */
export const PYTHON_BINDS: string[] = ['/usr', '/lib', '/lib64']
  .filter((dir) => existsSync(dir))
  .map((dir) => `${dir}:${dir}:ro`);

export const POSTGRES = {
  volumes: ['pg', 'wal'],
  env: ['PATH=/usr/lib/postgresql/15/bin:/bin', 'PGHOST=/tmp', 'PGCTLTIMEOUT=300'],
  // Few buffers and little WAL: pages are evicted, and segments recycled, all the time.
  write: `
initdb --data-checksums --no-sync --wal-segsize=1 -D /pg/data -X /wal/data
cat >>/pg/data/postgresql.conf <<END
listen_addresses = ''
unix_socket_directories = '/tmp'
shared_buffers = 2MB
min_wal_size = 4MB
max_wal_size = 8MB
END
pg_ctl -D /pg/data -l /tmp/log start
pgbench -i -q
psql -c 'CREATE EXTENSION amcheck; CREATE TABLE events (id serial PRIMARY KEY)'
pgbench -c 4 -R 400 -T 3600 >/dev/null 2>&1 &
while psql -c 'INSERT INTO events DEFAULT VALUES'; do
  echo >>/work/acks
  sleep 0.1
done >/dev/null 2>&1 &`,
  check: `
export PGDATA=/work/pg/data
rm $PGDATA/postmaster.pid $PGDATA/pg_wal
ln -s /work/wal/data $PGDATA/pg_wal
pg_ctl -s -l /tmp/log -o '-F -B 4096' start || { tail /tmp/log; exit 1; }
pg_amcheck --heapallindexed --parent-check --schema public
test "$(psql -Atc 'SELECT count(DISTINCT sum) FROM (
  SELECT sum(abalance) FROM pgbench_accounts UNION SELECT sum(tbalance) FROM pgbench_tellers UNION
  SELECT sum(bbalance) FROM pgbench_branches UNION SELECT sum(delta) FROM pgbench_history) sums')" = 1
psql -Atc 'SELECT count(*) FROM events HAVING count(*) = max(id)'
pg_ctl -s stop
pg_checksums >&2`,
};

export const SQLITE = {
  volumes: ['db'],
  write: `
import itertools, sqlite3, time
acks = open('/work/acks', 'ab', 0)
db = sqlite3.connect('/db/db')
db.executescript('''
  PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 100;
  CREATE TABLE events (id INTEGER PRIMARY KEY);
  CREATE TABLE counters (id INTEGER PRIMARY KEY, count, noise UNIQUE)''')
db.executemany('INSERT INTO counters VALUES (?, 0, randomblob(500))', zip(range(5000)))
for n in itertools.count(1):
  with db:
    db.execute('INSERT INTO events VALUES (?)', [n])
    db.execute('UPDATE counters SET count = count + 1, noise = randomblob(500) WHERE id = ?', [n * 997 % 5000])
  acks.write(b'.')
  time.sleep(0.001)`,
  check: `
import sqlite3
db = sqlite3.connect('db/db')
assert db.execute('PRAGMA integrity_check').fetchall() == [('ok',)]
count, last = db.execute('SELECT count(*), max(id) FROM events').fetchone()
assert count == last == db.execute('SELECT sum(count) FROM counters').fetchone()[0]
print(count)`,
};

/** Stores a counter in the pages of both files by turns. It never syncs, so the pages stay dirty. */
export const MMAP = {
  volumes: ['a', 'b'],
  write: `
import itertools, mmap, time
acks = open('/work/acks', 'ab', 0)
def mapped(path):
  file = open(path, 'w+b')
  file.truncate(256 * 4096)
  return memoryview(mmap.mmap(file.fileno(), 0)).cast('Q')
maps = [mapped('/a/map'), mapped('/b/map')]
for n in itertools.count(1):
  maps[n % 2][n // 2 * 97 % 256 * 512] = n
  acks.write(b'.')
  time.sleep(0.0002)`,
  check: `
pages = [memoryview(open(path, 'rb').read()).cast('Q')[::512] for path in ['a/map', 'b/map']]
found = sorted([*pages[0], *pages[1]])
last = found[-1]
assert found == [max(n, 0) for n in range(last - 511, last + 1)], found
print(last)`,
};

const [IO_SETUP, IO_SUBMIT, IO_GETEVENTS] = process.arch === 'arm64' ? [0, 2, 4] : [206, 209, 208];
const DIRECT = `
import ctypes as c, mmap, os, struct
fd = os.open('/data/file', os.O_WRONLY | os.O_DIRECT)
data = mmap.mmap(-1, 1 << 20)
data.write(os.urandom(len(data)))`;

/** Each overwrites the first MiB of /data/file with one direct write, and exits when that is done. */
export const DIRECT_WRITES = {
  synchronous: `${DIRECT}
os.write(fd, data)`,
  asynchronous: `${DIRECT}
syscall, ring = c.CDLL(None).syscall, c.c_ulong()
address = c.addressof(c.c_char.from_buffer(data))
request = c.c_char_p(struct.pack('16xHhIQQ24x', 1, 0, fd, address, len(data)))
assert syscall(${IO_SETUP}, 1, c.byref(ring)) == 0
assert syscall(${IO_SUBMIT}, ring, 1, c.byref(request)) == 1
while syscall(${IO_GETEVENTS}, ring, 1, 1, c.create_string_buffer(32), None) != 1: pass`,
};
