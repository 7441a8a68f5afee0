import { systemClock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import { Mutex } from '../../../../common/async/semaphore.ts';
import { ApiError } from '../../../client/client.ts';
import { destinationUrl, type SshDestination } from '../../../client/ssh/destination.ts';
import { lastLines, RemoteError } from './errors.ts';
import type { FileInput, Login, ScriptResult, Session } from './session.ts';

const SCRIPT_TIMEOUT_MS = 60_000;
const API_SOCKET = '/run/swarm/swarmd.sock';

/** The alarm frees the session when systemd holds the socket of a daemon that cannot start. */
const HTTP_REQUEST = String.raw`
use Socket;
$SIG{ALRM} = sub { die "no response from $ARGV[0]\n" };
alarm 45;
socket(my $api, AF_UNIX, SOCK_STREAM, 0);
connect($api, pack_sockaddr_un($ARGV[0])) or die "cannot connect to $ARGV[0]: $!\n";
undef $/;
syswrite $api, <STDIN>;
print <$api>;
`;

export interface RunOptions {
  /** Trailing line feeds are lost. */
  readonly args?: readonly string[];
  /** The place for secrets: scripts pass their arguments on to programs. */
  readonly input?: string | FileInput;
  readonly timeoutMs?: number;
}

export interface Connection {
  readonly session: Session;
  readonly login: Login;
}

/** Runs constant scripts as root, one at a time. It logs in on first use, and after a disconnect. */
export class Machine {
  readonly destination: SshDestination;
  readonly name: string;
  readonly #connect: (machine: Machine) => Promise<Connection>;
  readonly #mutex = new Mutex();
  #connection: Connection | undefined;

  constructor(destination: SshDestination, connect: (machine: Machine) => Promise<Connection>) {
    this.destination = destination;
    this.name = machineName(destination);
    this.#connect = connect;
  }

  /** Call this before drawing progress: ssh and sudo may prompt. */
  login(): Promise<Login> {
    return this.#mutex.run(async () => (await this.#connected()).login);
  }

  /** Runs a POSIX shell script, and returns its output. Throws RemoteError unless it exits with 0. */
  async run(script: string, options: RunOptions = {}): Promise<string> {
    const { status, stdout, stderr } = await this.#execute(script, options);
    if (status === 0) return stdout;
    const reason = lastLines(stderr, 12) || `a command exited with status ${status}`;
    throw new RemoteError(this.name, 'script', reason);
  }

  /** Like `run`. Debian and Ubuntu always have the modules of perl-base. */
  perl(script: string, options: RunOptions = {}): Promise<string> {
    const args = [script, '--', ...(options.args ?? [])];
    return this.run('exec perl -e "$@"', { ...options, args });
  }

  /** Calls the machine's daemon as root. Throws ApiError, or RemoteError if it does not respond. */
  async api<T>(
    method: 'GET' | 'POST' | 'DELETE',
    path: string,
    { body, socket = API_SOCKET }: { body?: unknown; socket?: string } = {},
  ): Promise<T> {
    const json = body === undefined ? '' : JSON.stringify(body);
    const type = json ? ['Content-Type: application/json'] : [];
    const headers = ['Host: localhost', ...type, `Content-Length: ${Buffer.byteLength(json)}`];
    // A response to HTTP/1.0 is not chunked, and ends with the connection.
    const input = [`${method} ${encodeURI(path)} HTTP/1.0`, ...headers, '', json].join('\r\n');
    const response = await this.perl(HTTP_REQUEST, { args: [socket], input });
    const [, status, text = ''] = /^HTTP\S+ (\d+).*?\r\n\r\n(.*)$/s.exec(response) ?? [];
    if (!status) throw new RemoteError(this.name, 'script', `no response from ${socket}`);
    const result = /^[[{"]/.test(text) ? JSON.parse(text) : text;
    if (Number(status) < 300) return result;
    throw new ApiError(Number(status), result.message ?? text, result.code);
  }

  async #connected(): Promise<Connection> {
    if (!this.#connection || this.#connection.session.isClosed) {
      this.#connection = await this.#connect(this);
    }
    return this.#connection;
  }

  #execute(script: string, options: RunOptions): Promise<ScriptResult> {
    const { args = [], input = '', timeoutMs: ms = SCRIPT_TIMEOUT_MS } = options;
    const late = () =>
      new RemoteError(this.name, 'timeout', `a command timed out after ${ms / 1000} s`);
    return this.#mutex.run(async () => {
      const { session } = await this.#connected();
      try {
        return await within(systemClock, { ms, late }, () => session.run(script, args, input));
      } catch (error) {
        session.close();
        throw error;
      }
    });
  }
}

/** `[USER@]HOST[:PORT]` */
export function machineName(destination: SshDestination): string {
  return destinationUrl(destination).slice('ssh://'.length);
}
