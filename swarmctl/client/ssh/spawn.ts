import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { loginArguments, type SshDestination } from './destination.ts';
import { connectionOptions } from './multiplex.ts';

/**
 * Runs a command through the user's own `ssh`. The remote login shell parses the words of `command`,
 * so the caller quotes them. `options` of ssh take precedence over our defaults.
 */
export function spawnSsh(
  destination: SshDestination,
  command: readonly string[],
  options: readonly string[] = [],
): ChildProcessWithoutNullStreams {
  const login = [...connectionOptions(destination), ...loginArguments(destination)];
  return spawn('ssh', [...options, ...login, ...command]);
}
