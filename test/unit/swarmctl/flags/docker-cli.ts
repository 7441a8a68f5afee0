/** Runs the `docker` CLI on the PATH, of any version since 20.10. */
import { execFile } from 'node:child_process';
import type { RunResult } from '../run.ts';

export interface DockerFlag {
  readonly long: string;
  readonly short: string | undefined;
  /** The value's type in the help; undefined for a switch. */
  readonly type: string | undefined;
}

/** Without a daemon, the help hides no flag as experimental or as meant for another OS. */
export const NO_DAEMON = 'unix:///nonexistent/daemon.sock';

export function docker(args: readonly string[], host = NO_DAEMON): Promise<RunResult> {
  const env = {
    PATH: process.env['PATH'],
    // Not even root can create files under this path.
    HOME: '/proc/nonexistent',
    DOCKER_HOST: host,
    DOCKER_BUILDKIT: '0',
  };
  return new Promise((resolve, reject) => {
    execFile('docker', args, { env }, (error, stdout, stderr) => {
      if (error && typeof error.code !== 'number') reject(error);
      else resolve({ code: Number(error?.code ?? 0), stdout, stderr });
    }).stdin?.end();
  });
}

/** The flags in a command's help. Undefined if Docker lacks the command. */
export async function dockerFlags(path: readonly string[]): Promise<DockerFlag[] | undefined> {
  const { stdout } = await docker([...path, '--help']);
  if (!new RegExp(`Usage:\\s+${['docker', ...path].join(' ')}\\s`).test(stdout)) return undefined;
  const rows = stdout.matchAll(/^ {2}(?:(-\w), | {4})(--[\w-]+)(?: (\S+))?/gm);
  return Array.from(rows, ([, short, long = '', type]) => ({ long, short, type }));
}
