import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { lastLines, loginError, RemoteError } from './errors.ts';

/** All that the login shell parses. It means the same in sh, csh and fish. */
export const BOOTSTRAP = ['sh', '-c', `'read -r s && eval "$(printf %b "$s")"'`];

/** `sudo -S` reads the password from stdin, and prompts only if it needs one. */
const BECOME_ROOT = `
read -r mark && read -r serve || exit
export LC_ALL=C
echo "$mark login $(id -un) $SSH_CONNECTION;"
set -- sh -c "$(printf %b "$serve")" swarmctl "$mark"
[ "$(id -u)" != 0 ] || exec "$@"
command -v sudo >/dev/null || { echo 'sudo is not installed'; exit 1; }
exec sudo -S -p "$mark password;" -- "$@" 2>&1
`;

/** A request is a header line, one line per argument, and the input. Only the script is evaluated. */
const SERVE = String.raw`
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
umask 022
cd /
mark=$1
echo "$mark ready;"
while read -r count size script; do
  set --
  while [ $# -lt "$count" ]; do
    read -r word || exit
    word=$(printf %b "$word")
    set -- "$@" "$word"
  done
  { [ "$size" = 0 ] || head -c "$size"; } | {
    errors=$( (eval "$(printf %b "$script")") 2>&1 >&3 3>&-)
    status=$?
    cat >/dev/null
    printf '%s exit %s;%s%s end;\n' "$mark" "$status" "$errors" "$mark"
  } 3>&1
done
`;

export interface FileInput {
  readonly path: string;
  readonly size: number;
  readonly onProgress?: (sentBytes: number) => void;
}

export interface ScriptResult {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Login {
  readonly user: string;
  /** The machine's own address and port of the SSH connection. */
  readonly address: string;
  readonly port: number;
}

/**
 * A root shell behind one `ssh` process, which runs one script at a time. A machine therefore costs
 * one login and one sudo prompt, even where ssh cannot share connections. A random marker separates
 * replies from whatever the login shell prints.
 */
export class Session {
  readonly #name: string;
  readonly #ssh: ChildProcessWithoutNullStreams;
  readonly #mark = randomUUID();
  #stdout = '';
  #stderr = '';
  #isClosed = false;
  #failure: Error | undefined;
  #wake = () => {};

  /** `ssh` runs `BOOTSTRAP`. */
  constructor(name: string, ssh: ChildProcessWithoutNullStreams) {
    this.#name = name;
    this.#ssh = ssh;
    ssh.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#stdout += text;
      if (this.#stdout.length <= PROVISION_LIMITS.output.max) this.#wake();
      else this.close(new RemoteError(name, 'script', 'a command printed too much output'));
    });
    ssh.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-8_000);
    });
    // A write fails because ssh exited, which `close` reports.
    ssh.stdin.on('error', () => {});
    ssh.once('error', ({ message }) => {
      const remedy = 'Install the OpenSSH client.';
      this.close(new RemoteError(name, 'no-ssh', `cannot run ssh: ${message}`, remedy));
    });
    ssh.once('close', () => this.close());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Logs in and becomes root. `password` is called for each prompt of sudo, counting from 1. */
  async open(password: (user: string, attempt: number) => Promise<string>): Promise<Login> {
    this.#send([encode(BECOME_ROOT), this.#mark, encode(SERVE)]);
    const login = await this.#next((output) => loginError(this.#name, output));
    const [, user = '', , , address = '', port] = login.words;
    const refused = (output: string) => {
      const reason = `${user} cannot become root: ${lastLines(output, 1)}`;
      return new RemoteError(this.#name, 'sudo', reason, 'Log in as root, or as a user with sudo.');
    };
    for (let attempt = 1; (await this.#next(refused)).words[0] === 'password'; attempt++) {
      this.#send([await password(user, attempt)]);
    }
    return { user, address, port: Number(port) };
  }

  async run(
    script: string,
    args: readonly string[],
    input: string | FileInput,
  ): Promise<ScriptResult> {
    const size = typeof input === 'string' ? Buffer.byteLength(input) : input.size;
    this.#send([`${args.length} ${size} ${encode(script)}`, ...args.map(encode)]);
    if (typeof input === 'string') this.#ssh.stdin.write(input);
    else await this.#sendFile(input);
    const lost = () => {
      const reason = `the SSH connection was lost. ${lastLines(this.#stderr, 1)}`;
      return new RemoteError(this.#name, 'disconnected', reason.trim());
    };
    const exit = await this.#next(lost);
    const end = await this.#next(lost);
    // The output starts with the line feed that ended the previous reply.
    return { status: Number(exit.words[1]), stdout: exit.before.slice(1), stderr: end.before };
  }

  close(failure?: Error): void {
    this.#failure ??= failure;
    this.#isClosed = true;
    this.#ssh.kill();
    for (const stream of this.#ssh.stdio) stream?.destroy();
    this.#wake();
  }

  #send(lines: readonly string[]): void {
    this.#ssh.stdin.write(`${lines.join('\n')}\n`);
  }

  async #sendFile({ path, size, onProgress }: FileInput): Promise<void> {
    let sent = 0;
    for await (const chunk of createReadStream(path, { end: Math.max(size - 1, 0) })) {
      if (this.#isClosed) return;
      await new Promise((resolve) => this.#ssh.stdin.write(chunk, resolve));
      sent += chunk.length;
      onProgress?.(sent);
    }
    if (sent !== size) throw new Error(`${path} changed during the upload`);
  }

  /** The words of the next marker, and the output before it. */
  async #next(closed: (output: string) => Error): Promise<{ words: string[]; before: string }> {
    for (;;) {
      const text = this.#stdout;
      const start = text.indexOf(`${this.#mark} `);
      const end = start < 0 ? -1 : text.indexOf(';', start);
      if (end >= 0) {
        this.#stdout = text.slice(end + 1);
        return { words: text.slice(start, end).split(' ').slice(1), before: text.slice(0, start) };
      }
      if (this.#isClosed) throw this.#failure ?? closed(`${this.#stderr}\n${text.slice(-2_000)}`);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

/** One word that `printf %b` decodes. */
function encode(text: string): string {
  return text.replace(/[\\ \t\r\n]/g, (c) => `\\0${c.charCodeAt(0).toString(8).padStart(3, '0')}`);
}
