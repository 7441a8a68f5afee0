// Kills a migration at one of the steps that it prints.

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { CONVERGENCE_MS, type Lab, lines, SCRIPT } from '../lab.ts';

const STEP = /^(Stopping|Copying volume|Replacing|Verifying|Removing|Starting) /;
/** The only copy that is long enough to be killed halfway. */
const LARGE_COPY = /^Copying volume .*shop_data\b/;
const PARTIAL_BYTES = 8e6;
const POLL_MS = 10;

export type StepFilter = (step: string, index: number) => boolean;

export const stepsIn = (output: string): string[] =>
  lines(output).filter((line) => STEP.test(line));

/**
 * Runs a verb of cluster.sh, and sends SIGKILL at the first step that matches, or once `until` has
 * resolved after it. Returns the last step that began, which may be a later one.
 * A command that ends by itself must succeed.
 */
export async function interrupt(
  lab: Lab,
  verb: readonly string[],
  matches: StepFilter,
  until?: () => Promise<unknown>,
): Promise<string | undefined> {
  const child = spawn(SCRIPT, verb, {
    env: { ...process.env, SWARM_LAB: lab.name },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const group = child.pid ?? assert.fail('cluster.sh did not start');
  const exited = once(child, 'exit');
  const kill = () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-group, 'SIGKILL');
  };
  const timers = [setTimeout(kill, 2 * CONVERGENCE_MS)];
  let output = '';
  let index = 0;
  let step: string | undefined;
  child.stderr.on('data', (data) => {
    output += data;
  });
  try {
    for await (const line of createInterface(child.stdout)) {
      output += `${line}\n`;
      if (step) kill();
      if (step || !STEP.test(line) || !matches(line, index++)) continue;
      step = line;
      if (until) await until();
      if (LARGE_COPY.test(line)) timers.push(afterPartialCopy(group, kill));
      else kill();
    }
    const [code, signal] = await exited;
    assert.ok(code === 0 || (step && signal), `exit code ${code}\n${output}`);
    return step && stepsIn(output).at(-1);
  } finally {
    for (const timer of timers) clearTimeout(timer);
    kill();
  }
}

/** All data streams through the command, so its reads measure the copy. */
function afterPartialCopy(group: number, action: () => void): NodeJS.Timeout {
  const pids = lines(spawnSync('pgrep', ['-g', `${group}`], { encoding: 'utf8' }).stdout);
  const limits = pids.map((pid) => ({ pid, limit: bytesRead(pid) + PARTIAL_BYTES }));
  return setInterval(() => {
    if (limits.some(({ pid, limit }) => bytesRead(pid) > limit)) action();
  }, POLL_MS);
}

function bytesRead(pid: string): number {
  try {
    return Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
  } catch {
    // The process has ended.
    return 0;
  }
}
