import { execFileSync } from 'node:child_process';
import { chmodSync, constants, openSync, renameSync } from 'node:fs';
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { aliasesOf, isJob, type Project, pathsOf } from './project.ts';
import type { ProbeEvent, Step } from './transcript.ts';

/** The control directory of a project's probes: see probe.sh. */
export class Probes {
  /** Those of the current step. */
  events: ProbeEvent[] = [];
  readonly #project: Project;
  readonly #directory = new ProjectDirectory();
  readonly #fifo: Socket;
  /** The service of each run that is healthy and not stopping. */
  readonly #running = new Map<string, string>();
  #commands = 0;

  constructor(project: Project) {
    this.#project = project;
    chmodSync(this.path, 0o755);
    execFileSync('mkfifo', ['-m', '666', 'events', 'idle'], { cwd: this.path });
    // A FIFO that its reader also has open for writing never ends.
    const fd = openSync(`${this.path}/events`, constants.O_RDWR | constants.O_NONBLOCK);
    this.#fifo = new Socket({ fd, writable: false });
    createInterface(this.#fifo).on('line', (line) => this.#receive(line));
    this.#write('command', '');
    for (const [key, service] of Object.entries(project.services)) {
      const servers = Object.keys(service.depends_on ?? {}).filter((one) => this.#serves(one));
      this.#write(`${key}.paths`, pathsOf(service).join(' '));
      this.#write(`${key}.dependencies`, servers.join(' '));
    }
  }

  get path(): string {
    return this.#directory.path;
  }

  get running(): ReadonlyMap<string, string> {
    return this.#running;
  }

  begin(step: Step): void {
    this.events = [];
    this.#write('step', step);
  }

  send(command: 'survey' | 'call' | 'crash'): void {
    this.#write('command', `${command} ${++this.#commands}`);
  }

  /** Lists the names that a survey calls. `containers` has the service of each short ID. */
  listNames(containers: Readonly<Record<string, string>>): void {
    const { services } = this.#project;
    const servers = Object.keys(services).filter((key) => this.#serves(key));
    const aliases = servers.flatMap((key) => [
      ...aliasesOf(this.#project, key),
      ...Object.keys(containers).filter((id) => containers[id] === key),
      ...this.events
        .filter((one) => one.kind === 'start' && one.service === key)
        .map((one) => one.key),
    ]);
    const lines = [
      ...servers.map((name) => `service ${name}\n`),
      ...[...new Set(aliases)].map((name) => `alias ${name}\n`),
    ];
    for (const [key, { network_mode }] of Object.entries(services))
      this.#directory.write(`${key}.names`, network_mode ? '' : lines.join(''));
  }

  close(): void {
    this.#fifo.destroy();
    this.#directory.remove();
  }

  #serves(key: string): boolean {
    const service = this.#project.services[key] ?? {};
    return !isJob(service) && !service.network_mode;
  }

  #receive(line: string): void {
    const [service = '', run = '', kind, key = '', ...value] = line.split('|');
    this.events.push({
      service,
      run,
      kind: kind as ProbeEvent['kind'],
      key,
      value: value.join('|'),
    });
    if (kind === 'healthy') this.#running.set(run, service);
    if (kind === 'signal' || kind === 'exit') this.#running.delete(run);
  }

  /** The probes poll, and must not see half a file. */
  #write(name: string, line: string): void {
    this.#directory.write('new', `${line}\n`);
    renameSync(`${this.path}/new`, `${this.path}/${name}`);
  }
}
