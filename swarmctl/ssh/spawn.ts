import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import type { SshDestination } from './destination.ts';

/**
 * Runs a command through the user's own `ssh`. The remote login shell parses the words of `command`,
 * so the caller quotes them.
 */
export function spawnSsh(
  { host, user, port }: SshDestination,
  command: readonly string[],
): ChildProcessWithoutNullStreams {
  const login = [...(user ? ['-l', user] : []), ...(port ? ['-p', port] : [])];
  return spawn('ssh', [...login, '-T', '--', host, ...command]);
}
