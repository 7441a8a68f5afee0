import { CliError } from '../../base/cli-error.ts';

const URL =
  /^ssh:\/\/(?:(\w[\w.@-]*)@)?(?:\[([\da-f:.]+)\]|(\w[\w.-]*))(?::(\d{1,5}))?(\/[\w./-]+)?\/?$/i;

/** What is missing here comes from the user's ssh configuration, where `host` may be an alias. */
export interface SshDestination {
  readonly host: string;
  readonly user?: string | undefined;
  readonly port?: string | undefined;
  /** The path of an API socket on the host. */
  readonly socket?: string | undefined;
  readonly jump?: SshDestination | undefined;
  /** Shorter than the default, where another host can be tried. */
  readonly connectTimeoutMs?: number | undefined;
}

/** Parses `[ssh://][USER@]HOST[:PORT][/SOCKET]`. Throws CliError. */
export function parseDestination(text: string): SshDestination {
  const isUrl = text.startsWith('ssh://');
  const [, user, v6, host = v6, port, socket] = URL.exec(isUrl ? text : `ssh://${text}`) ?? [];
  if (host) return { host, user, port, socket };
  const form = isUrl ? 'ssh://[USER@]HOST[:PORT][/SOCKET]' : '[USER@]HOST[:PORT]';
  throw new CliError(`invalid host ${text}: use ${form}`);
}

export function destinationUrl({ host, user, port, socket = '' }: SshDestination): string {
  const name = host.includes(':') ? `[${host}]` : host;
  return `ssh://${user ? `${user}@` : ''}${name}${port ? `:${port}` : ''}${socket}`;
}

/** The last options of `ssh`, and the host. */
export function loginArguments({ host, user, port, jump }: SshDestination): string[] {
  const via = jump ? ['-J', destinationUrl({ ...jump, socket: '' }).slice('ssh://'.length)] : [];
  return [...via, ...(user ? ['-l', user] : []), ...(port ? ['-p', port] : []), '-T', '--', host];
}
