import { CliError } from '../../../base/cli-error.ts';

export type RemoteFailure =
  | 'no-ssh'
  | 'unreachable'
  | 'host-key-changed'
  | 'host-key-unknown'
  | 'authentication'
  | 'login'
  | 'sudo'
  | 'disconnected'
  | 'timeout'
  | 'script';

/** A failure on one machine, or on the way to it. */
export class RemoteError extends CliError {
  readonly kind: RemoteFailure;
  readonly reason: string;
  readonly remedy: string;

  constructor(machine: string, kind: RemoteFailure, reason: string, remedy = '') {
    super(`${machine}: ${reason}\n${remedy}`.trim());
    this.kind = kind;
    this.reason = reason;
    this.remedy = remedy;
  }
}

const LOGIN_FAILURES: readonly (readonly [RegExp, RemoteFailure, string, string])[] = [
  [
    /^.*host key for .* has changed.*|REMOTE HOST IDENTIFICATION HAS CHANGED/im,
    'host-key-changed',
    'the SSH host key has changed',
    'If the machine was reinstalled, remove its old key with `ssh-keygen -R HOST`. Otherwise the connection may be intercepted.',
  ],
  [
    /Host key verification failed/,
    'host-key-unknown',
    'the SSH host key is not trusted yet',
    'Log in once with ssh and verify the fingerprint, or add the key to known_hosts.',
  ],
  [
    /(\S+ )?Permission denied \(.*|Too many authentication failures/,
    'authentication',
    'SSH authentication failed',
    'Check the user name. Load the right key with ssh-add, or set IdentityFile in ~/.ssh/config.',
  ],
  [
    /(Could not resolve|connect to host|open failed|Connection (timed out|closed|reset)).*/,
    'unreachable',
    'unreachable over SSH',
    'Check the name and the port, and that the machine is up and runs sshd.',
  ],
];

/** Classifies the output of an `ssh` that exited before the remote shell started. */
export function loginError(machine: string, output: string): RemoteError {
  for (const [pattern, kind, reason, remedy] of LOGIN_FAILURES) {
    const [quote] = pattern.exec(output) ?? [];
    if (quote) return new RemoteError(machine, kind, `${reason}: ${quote.trim()}`, remedy);
  }
  const reason = `cannot run a command over SSH: ${lastLines(output, 3) || 'no output'}`;
  return new RemoteError(machine, 'login', reason, 'Use an account with a login shell.');
}

export function lastLines(text: string, count: number): string {
  const lines = text.slice(-4_000).split(/[\r\n]+/);
  return lines
    .filter((line) => line.trim())
    .slice(-count)
    .join('\n');
}
