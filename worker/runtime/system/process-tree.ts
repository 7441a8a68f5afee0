// Kills an exec with all that it started. An orphan would pass to the container's PID 1, and stay a zombie if
// that does not reap. So children die first, and each is reaped by its own parent.

import { readdir } from 'node:fs/promises';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { statFields } from '../../../common/system/process/process-stat.ts';
import { signalMember } from './cgroup.ts';
import { revokeResources } from './libc.ts';
import { readOrEmpty } from './optional-files.ts';
import { kill } from './processes.ts';

const POLL_MS = 5;
/** Then the rest is killed at once: a parent may never reap, and a frozen one cannot. */
const REAP_TIMEOUT_MS = 5_000;

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  /** A letter of proc_pid_stat(5). */
  readonly state: string;
}

/** Does nothing unless `leader`, which leads its session, is in the cgroup `path`. Never rejects. */
export async function killProcessTree(clock: Clock, path: string, leader: number): Promise<void> {
  if (leader <= 1 || !(await signalMember(path, leader, 0))) return;
  const tree = new ProcessTree(leader);
  let members = await tree.scan();
  const deadline = clock.monotonic() + REAP_TIMEOUT_MS;
  const settle = async (isBusy: (one: Process) => boolean) => {
    do {
      await sleep(clock, POLL_MS);
      members = await tree.scan();
    } while (members.some(isBusy) && clock.monotonic() < deadline);
  };
  while (members.some(isAlive) && clock.monotonic() < deadline) {
    // A stopped process cannot fork between the scan and its death.
    const stopped = members.filter(isAlive).map(({ pid }) => pid);
    for (const pid of stopped) kill(pid, 'SIGSTOP');
    // A shell that is resumed to reap must not run the rest of its script.
    for (const pid of stopped) revokeResources(pid);
    await settle(({ pid, state }) => stopped.includes(pid) && 'RS'.includes(state));
    const leaves = members
      .filter((one) => isAlive(one) && stopped.includes(one.pid))
      .map(({ pid }) => pid)
      .filter((pid) => !members.some(({ parent }) => parent === pid));
    for (const pid of leaves) kill(pid);
    await settle((one) => leaves.includes(one.pid) && isAlive(one));
    for (const { pid } of members) kill(pid, 'SIGCONT');
    await settle(() => false);
  }
  if (!members.some(isAlive)) return;
  kill(-leader);
  for (const { pid } of members) kill(pid);
}

/** Also true for a zombie. */
export async function hasExited(pid: number): Promise<boolean> {
  const found = await readProcess(pid);
  return !found || !isAlive(found);
}

/** The processes of a session and their descendants, zombies included. */
class ProcessTree {
  readonly #session: number;
  readonly #members = new Set<number>();
  /** Read only once. */
  readonly #others = new Set<number>();

  constructor(session: number) {
    this.#session = session;
  }

  async scan(): Promise<Process[]> {
    const pids = (await readdir('/proc').catch(() => [])).map(Number).filter(Boolean);
    const found: Process[] = [];
    for (const pid of pids) {
      const one = this.#others.has(pid) ? undefined : await readProcess(pid);
      if (one) found.push(one);
    }
    const members = this.#members;
    // PIDs wrap around, so a child may be listed before its parent.
    for (let size = -1; size !== members.size; ) {
      size = members.size;
      for (const { pid, parent, session } of found)
        if (session === this.#session || members.has(parent)) members.add(pid);
    }
    for (const { pid } of found) if (!members.has(pid)) this.#others.add(pid);
    return found.filter(({ pid }) => members.has(pid));
  }
}

async function readProcess(pid: number): Promise<Process | undefined> {
  const stat = await readOrEmpty(`/proc/${pid}/stat`);
  if (!stat) return undefined;
  const field = statFields(stat);
  return { pid, state: field(3), parent: Number(field(4)), session: Number(field(6)) };
}

function isAlive({ state }: Process): boolean {
  return state !== 'Z' && state !== 'X';
}
