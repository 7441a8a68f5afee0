import { execFile } from 'node:child_process';

const TIMEOUT_MS = 30_000;

/** Whether systemd is halting or rebooting the host. It sends the same SIGTERM for a plain stop. */
export function isHostShuttingDown(): Promise<boolean> {
  return new Promise((resolve) => {
    // The exit code is nonzero for every state but "running".
    execFile('systemctl', ['is-system-running'], { timeout: TIMEOUT_MS }, (_error, stdout) =>
      resolve(stdout.trim() === 'stopping'),
    );
  });
}
