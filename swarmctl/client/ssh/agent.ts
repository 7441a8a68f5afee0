import type { ChildProcess } from 'node:child_process';
import { Agent } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { PROVISION_LIMITS } from '../../../common/limits/provision.ts';
import { CliError, ConnectionError } from '../../base/cli-error.ts';
import { parseDestination, type SshDestination } from './destination.ts';
import { spawnSsh } from './multiplex.ts';

const RESPONSE = 'HTTP/1.';

const STDERR_MAX = 2_000;
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /swarmctl: (command )?not found|not found: swarmctl/,
    'swarm-ts is not installed there: see "swarmctl cluster create".',
  ],
  // With ControlPersist, ssh discards the proxy's stderr.
  [/UNKNOWN port 65535/, 'The jump host failed. Run this with SWARM_SSH_REUSE=0 to see why.'],
];
const HOST_DOWN = /connect to host|not responding/;
const OTHER_MANAGER = 'If the machine is down, use another manager, as in -H ssh://USER@MANAGER.';
/** What ssh, the remote shell and `dial-stdio` print only before a request can reach the daemon. */
const BEFORE_REQUEST =
  /^ssh: (connect to host|Could not resolve)|during banner exchange|^kex_exchange_identification|^Host key verification failed|swarmctl: (command )?not found|not found: swarmctl|^Cannot connect to swarmd at unix:/m;

interface SshOptions {
  /** The remote command that has `system dial-stdio`. */
  readonly program?: readonly string[];
  readonly jump?: SshDestination | undefined;
  /** Set for a context that fails over. */
  readonly connectTimeoutMs?: number | undefined;
}

/**
 * Reaches the API of `ssh://[USER@]HOST[:PORT][/SOCKET]` through the user's `ssh`. Connections are kept
 * alive, because each starts a remote process. Throws CliError.
 */
export class SshAgent extends Agent {
  readonly #host: string;
  readonly #destination: SshDestination;
  readonly #command: readonly string[];

  constructor(host: string, { program = ['swarmctl'], jump, connectTimeoutMs }: SshOptions = {}) {
    super({ keepAlive: true });
    this.#host = host;
    this.#destination = { ...parseDestination(host), jump, connectTimeoutMs };
    const { socket } = this.#destination;
    const api = socket ? ['-H', `unix://${socket}`] : [];
    this.#command = [...program, ...api, 'system', 'dial-stdio'];
  }

  override createConnection(): Duplex {
    const failsOver = this.#destination.connectTimeoutMs !== undefined;
    return new SshConnection(spawnSsh(this.#destination, this.#command), (output, hasAnswered) =>
      failure(this.#host, output, { hasAnswered, failsOver }),
    );
  }

  override keepSocketAlive(connection: Duplex): boolean {
    (connection as SshConnection).keepsProcess(false);
    return true;
  }
}

/** Standard input and output of an `ssh`. When it fails, the error has what it said. */
class SshConnection extends Duplex {
  readonly #ssh: ChildProcess;
  readonly #stdin: Socket;
  readonly #stdout: Socket;
  readonly #stderr: Socket;

  constructor(ssh: ChildProcess, explain: (output: string, hasAnswered: boolean) => Error) {
    super();
    this.#ssh = ssh;
    [this.#stdin, this.#stdout, this.#stderr] = ssh.stdio as unknown as [Socket, Socket, Socket];
    let stderrTail = '';
    this.#stderr.on('data', (chunk) => {
      stderrTail = `${stderrTail}${chunk}`.slice(-STDERR_MAX);
    });
    const filter = skipShellOutput();
    let hasAnswered = false;
    this.#stdout.on('data', (chunk) => {
      const response = filter(chunk);
      hasAnswered ||= response.length > 0;
      if (!this.push(response)) this.#stdout.pause();
    });
    // A write fails because ssh exited, which `close` reports.
    this.#stdin.on('error', () => {});
    ssh.once('error', (error) => this.destroy(new CliError(`cannot run ssh: ${error.message}`)));
    ssh.once('close', (code, signal) => {
      if (code === 0) this.push(null);
      else
        this.destroy(
          explain(
            stderrTail.replaceAll('\r', '').trim() || `ssh exited with ${code ?? signal}`,
            hasAnswered,
          ),
        );
    });
  }

  /** Called by the agent's `reuseSocket`, which also removes the error listener of an idle connection. */
  ref(): void {
    this.keepsProcess(true);
  }

  /** Whether this process stays for as long as it is open. */
  keepsProcess(on: boolean): void {
    for (const handle of [this.#ssh, this.#stdin, this.#stdout, this.#stderr]) {
      if (on) handle.ref();
      else handle.unref();
    }
  }

  override _read(): void {
    this.#stdout.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.#stdin.write(chunk, () => done());
  }

  override _final(done: () => void): void {
    this.#stdin.end(() => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#ssh.kill();
    // A shared login holds these pipes too, and a dead one would keep this process for 40 seconds.
    for (const pipe of [this.#stdin, this.#stdout, this.#stderr]) pipe.destroy();
    done(error);
  }
}

function failure(
  host: string,
  output: string,
  { hasAnswered, failsOver }: { readonly hasAnswered: boolean; readonly failsOver: boolean },
): CliError {
  const fallback = HOST_DOWN.test(output) && !failsOver ? OTHER_MANAGER : '';
  const [, remedy = fallback] = REMEDIES.find(([pattern]) => pattern.test(output)) ?? [];
  const message = `${host}: ${output}\n${remedy}`.trim();
  // Other hosts would refuse the same key, and may ban the client for it.
  if (/Permission denied \(/.test(output)) return new CliError(message);
  const lastLine = output.slice(output.lastIndexOf('\n') + 1);
  const reason = /^Cannot connect to swarmd.*(no such socket|refused)/.test(lastLine)
    ? 'swarmd is not running'
    : lastLine.replace(/^ssh: connect to host \S+ port \d+: /, '');
  return new ConnectionError(message, reason, !hasAnswered && BEFORE_REQUEST.test(output));
}

/** Returns a filter that drops what a login shell prints before the first HTTP response. */
function skipShellOutput(): (chunk: Buffer) => Buffer {
  let tail: Buffer | undefined = Buffer.alloc(0);
  let skipped = 0;
  return (chunk) => {
    // Past the limit, the HTTP parser gets the output and rejects it.
    if (!tail || skipped > PROVISION_LIMITS.output.max) return chunk;
    const text: Buffer = Buffer.concat([tail, chunk]);
    const start = text.indexOf(RESPONSE);
    skipped += chunk.length;
    tail = start < 0 ? text.subarray(-RESPONSE.length) : undefined;
    return text.subarray(start < 0 ? text.length : start);
  };
}
