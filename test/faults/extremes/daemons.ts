import { readFileSync } from 'node:fs';
import type { Api } from '../../bench/support/api.ts';
import type { Lab } from '../../e2e/lab.ts';

/** A file below /proc of a host's daemon, which has a PID namespace of its own. */
function procFile(lab: Lab, host: string, name: string): string {
  const pidIn = (file: string) => readFileSync(lab.file(host, file), 'utf8').trim();
  const path = `/proc/${pidIn('init')}/root/proc/${pidIn('run/swarm/swarmd.pid')}/${name}`;
  return readFileSync(path, 'utf8');
}

/** CPU time of each daemon's main thread, in milliseconds. Unlike wall-clock time, load does not inflate it. */
export function cpuTimes(lab: Lab): number[] {
  const MS_PER_TICK = 10;
  return lab.hosts.map((host) => {
    const pid = readFileSync(lab.file(host, 'run/swarm/swarmd.pid'), 'utf8').trim();
    const fields = procFile(lab, host, `task/${pid}/stat`).split(') ')[1]?.split(' ') ?? [];
    return (Number(fields[11]) + Number(fields[12])) * MS_PER_TICK;
  });
}

/** The highest RSS that any daemon has had, in bytes. Throws if one has exited. */
export function peakRss(lab: Lab): number {
  const peakOf = (host: string) => /^VmHWM:\s+(\d+) kB/m.exec(procFile(lab, host, 'status'))?.[1];
  return Math.max(...lab.hosts.map((host) => Number(peakOf(host)) * 1024));
}

export async function raftTerm(manager: Api): Promise<number> {
  const metrics = await manager.call<string>('GET', '/metrics');
  const [, term] = /^swarm_raft_term (\d+)$/m.exec(metrics) ?? [];
  if (!term) throw new Error('the manager reports no Raft term');
  return Number(term);
}
