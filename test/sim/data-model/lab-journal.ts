import { execFileSync } from 'node:child_process';
import { openSync } from 'node:fs';
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { Access, BeginAccess } from './driver.ts';

/**
 * The program of every container. It reports to a FIFO, which orders the accesses of all hosts and is
 * writable through a read-only bind, so that it does not affect placement. VOLUMES has `NAME:rw|ro`
 * for /data/0, /data/1 and so on. It keeps writing for a second after SIGTERM, and
 * does not begin while the driver marks a fork.
 */
export const PROGRAM = `
id=$TASK@$(head -c 8 /proc/sys/kernel/random/uuid)
exec 3>/model/journal
writes=0
access() {
  index=0
  for mount in $VOLUMES; do
    log=/data/$index/log
    index=$((index + 1))
    echo "begin,$id" >&3
    if [ "\${mount#*:}" = rw ]; then echo "$id:$((writes += 1))" >>$log || exit 1; fi
    origin= length=0
    if [ -s $log ]; then read -r origin <$log; length=$(wc -l <$log) || exit 1; fi
    echo "\${mount#*:},$id,$SERVICE,$SLOT,$HOST,\${mount%:*},$origin,$length,$JOB" >&3
  done
}
trap exit TERM
while [ -e /model/gate ]; do sleep 0.1; done
trap 'left=3' TERM
left=\${ROUNDS:--1}
while access; left=$((left - 1)); [ $left != 0 ]; do sleep 0.5; done
`;

/** Creates the FIFO and passes its reports on. Returns a function that closes it. */
export function openJournal(path: string, begin: BeginAccess): () => void {
  execFileSync('mkfifo', [path]);
  // Opened for writing too, so that there is no EOF between two containers.
  const input = new Socket({ fd: openSync(path, 'r+'), writable: false });
  const begun = new Map<string, (access: Access) => void>();
  createInterface({ input }).on('line', (line) => {
    const [
      kind,
      id = '',
      service = '',
      slot,
      hostname = '',
      volume = '',
      origin = '',
      length,
      job,
    ] = line.split(',');
    if (kind === 'begin') return void begun.set(id, begin());
    const by = { id, service, slot: Number(slot) || 0, job: Number(job) || undefined };
    const host = hostname.replace('worker-', 'n');
    begun.get(id)?.({ by, host, volume, origin, length: Number(length), isWrite: kind === 'rw' });
  });
  return () => input.destroy();
}
