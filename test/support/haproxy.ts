import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import {
  CONFIG_FILE,
  type ProxyConfig,
  type ProxyEnvironment,
  parseVersion,
  type RuntimeCommand,
  START_RELAYING,
} from '../../netdriver/proxy/config/index.ts';
import { eventually } from './eventually.ts';
import { freePort, LOOPBACK } from './loopback.ts';
import { selfSigned } from './tls-files.ts';

/** A real HAProxy on the loopback interface. */
export class LoopbackHaproxy {
  readonly log: string[] = [];
  private socket = '';
  private readonly workers: { child: ChildProcess; closed: Promise<unknown> }[] = [];

  private constructor(
    private readonly program: string,
    readonly environment: ProxyEnvironment,
    readonly httpPort: number,
    readonly httpsPort: number,
  ) {}

  static async create(program: string): Promise<LoopbackHaproxy> {
    const version = parseVersion(execFileSync(program, ['-v'], { encoding: 'utf8' }));
    assert.ok(version);
    const directory = mkdtempSync(join(tmpdir(), 'swarm-haproxy-'));
    const [httpPort, httpsPort, { cert, key }] = [
      await freePort(),
      await freePort(),
      await selfSigned(),
    ];
    const environment: ProxyEnvironment = {
      version,
      directory,
      httpBind: `${LOOPBACK}:${httpPort}`,
      // Clients then have mapped addresses, as on a dual-stack listener.
      httpsBind: `::ffff:${LOOPBACK}:${httpsPort}`,
      relayBind: '"$RELAY"',
      relayTarget: `${directory}/relay`,
      fallbackBind: '"$RELAY.fallback"',
      fallbackTarget: '"$RELAY.fallback"',
      // With more threads, HAProxy drops a log line while another is being written.
      globals: [
        'stats socket "$SOCKET" level admin expose-fd listeners',
        'log stdout format raw local0',
        'nbthread 1',
      ],
      maxConnections: 200,
      fallbackCertificate: { chainPem: cert, keyPem: key },
    };
    return new LoopbackHaproxy(program, environment, httpPort, httpsPort);
  }

  /** Starts HAProxy, or reloads it the way the daemon does. */
  async load({ files }: ProxyConfig): Promise<void> {
    const { directory } = this.environment;
    for (const [name, content] of files) writeFileSync(join(directory, name), content);
    const previous = this.socket;
    this.socket = `${directory}/${this.workers.length}.sock`;
    const args = ['-dW', '-f', join(directory, CONFIG_FILE), ...(previous ? ['-x', previous] : [])];
    const env = { ...process.env, SOCKET: this.socket, RELAY: `${this.socket}.relay` };
    const child = spawn(this.program, args, { env });
    this.workers.push({ child, closed: once(child, 'close') });
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => this.log.push(line));
    await eventually(async () => {
      if (child.exitCode === null) await this.send('show info');
    });
    assert.equal(child.exitCode, null, this.log.join('\n'));
    if (!previous) return;
    await this.startRelaying(previous);
    await this.send('shutdown frontend entry', previous);
  }

  /** By default, the current worker relays to itself, so that all requests take the path of an old connection. */
  async startRelaying(socket = this.socket): Promise<void> {
    const { relayTarget } = this.environment;
    symlinkSync(`${this.socket}.relay`, `${relayTarget}.new`);
    renameSync(`${relayTarget}.new`, relayTarget);
    for (const command of START_RELAYING)
      assert.match(await this.send(command.text, socket), command.success);
  }

  async send(command: string, path = this.socket): Promise<string> {
    const socket = connect(path);
    socket.write(`${command}\n`);
    return (await text(socket)).trim();
  }

  async run(...commands: RuntimeCommand[]): Promise<void> {
    for (const command of commands) assert.match(await this.send(command.text), command.success);
  }

  async close(): Promise<void> {
    for (const { child, closed } of this.workers) {
      child.kill('SIGKILL');
      await closed;
    }
    rmSync(this.environment.directory, { recursive: true });
  }
}
