import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import { atNormalPriority } from '../../common/system/process/priority.ts';
import { isTooOld, REQUIRED_PROGRAMS } from '../../common/system/required-programs.ts';
import { openFileLimit } from '../kernel/descriptor-limit.ts';
import { type Exit, runDetached, runProgram } from '../kernel/process/spawn.ts';
import {
  CONFIG_FILE,
  compileHost,
  type HaproxyVersion,
  type ProxyConfig,
  type ProxyEnvironment,
  parseVersion,
  renderConfig,
} from './config/index.ts';
import { CURRENT_RELAY, fallbackSocket, type ProxyDirectory } from './directory.ts';
import { fallbackCertificate } from './fallback-certificate.ts';
import type { RoutedTasks, RouteTable } from './types.ts';
import { fileIdentity } from './upgrade-watch.ts';

/** The descriptors that a worker inherits. */
export const DESCRIPTORS = { http: 3, https: 4, log: 5 } as const;

const MAX_THREADS = 8;
const NOBODY = 65_534;
const START_TIMEOUT_SECONDS = 120;
const MAX_ALERT_LENGTH = 300;

interface Components extends Pacing {
  readonly directory: ProxyDirectory;
}

/** The installed HAProxy program: renders, checks and starts its configurations. */
export class Haproxy {
  readonly environment: ProxyEnvironment;
  readonly #components: Components;
  readonly #program: string;
  readonly #identity: string;
  #written: ReadonlyMap<string, string> = new Map();

  /** Throws the remedy if none is usable. */
  static async find(
    components: Components,
    searchPath = `${process.env['PATH']}:/usr/local/sbin:/usr/sbin`,
  ): Promise<Haproxy> {
    const directories = searchPath.split(':').filter((path) => path.startsWith('/'));
    const program = directories.map((path) => join(path, 'haproxy')).find(existsSync);
    if (!program)
      throw new Error(
        'HAProxy is not installed; install it, for example with "apt install haproxy"',
      );
    const version = parseVersion((await runProgram([program, '-v'], '')).output);
    if (!version || isTooOld('haproxy', `${version.major}.${version.minor}`)) {
      throw new Error(
        `${program} is not a working HAProxy ${REQUIRED_PROGRAMS.haproxy.minimum} or later; upgrade or reinstall it`,
      );
    }
    return new Haproxy(components, program, version);
  }

  private constructor(components: Components, program: string, version: HaproxyVersion) {
    const { directory } = components;
    this.#components = components;
    this.#program = program;
    this.#identity = fileIdentity(program);
    this.environment = {
      version,
      directory: directory.config,
      httpBind: `fd@${DESCRIPTORS.http}`,
      httpsBind: `fd@${DESCRIPTORS.https}`,
      // Only root and the workers can reach the chroot.
      relayBind: '"$RELAY_SOCKET" mode 666',
      relayTarget: `/${CURRENT_RELAY}`,
      fallbackBind: `"${directory.chroot}/$FALLBACK_SOCKET" mode 666`,
      fallbackTarget: '"/$FALLBACK_SOCKET"',
      globals: [
        // From the environment, so that the configuration does not depend on the worker.
        'stats socket "$RUNTIME_SOCKET" mode 600 level admin',
        `log fd@${DESCRIPTORS.log} format raw local0`,
        `nbthread ${Math.min(availableParallelism(), MAX_THREADS)}`,
        `chroot ${directory.chroot}`,
        ...unprivilegedUser(),
        // HAProxy reserves a descriptor for each server's health check, which rarely runs.
        'no strict-limits',
      ],
      maxConnections: Math.min(ROUTE_LIMITS.connections.max, Math.floor(openFileLimit() * 0.4)),
      fallbackCertificate: fallbackCertificate(),
    };
  }

  /** Its version may then be another. */
  get isReplaced(): boolean {
    return fileIdentity(this.#program) !== this.#identity;
  }

  async render(
    table: RouteTable,
    tasks: Pick<RoutedTasks, 'of'>,
    environment = this.environment,
  ): Promise<ProxyConfig> {
    const slices = new TimeSlices(this.#components, 'compile the routes');
    for (const host of table.hosts.values()) {
      compileHost(host, environment.version);
      if (slices.isUsedUp) await slices.next();
    }
    return renderConfig(table, tasks, environment);
  }

  /** Resolves when the worker has forked into the background. `fds` become `DESCRIPTORS`. */
  async launch(
    config: ProxyConfig,
    id: string,
    namespace: string,
    fds: readonly number[],
  ): Promise<void> {
    const flags = ['-D', '-p', this.#components.directory.workerFile(id, 'pid')];
    const argv = ['nsenter', `--net=${namespace}`, ...this.#command(id), ...flags];
    const alert = await this.#run(config, argv, fds);
    if (alert) throw new Error(`HAProxy failed to start: ${alert}`);
  }

  /** Why HAProxy refuses `table`; empty if it does not. */
  async check(table: RouteTable): Promise<string> {
    // A check binds nothing, but inspects descriptors.
    const environment = { ...this.environment, httpBind: ':80', httpsBind: ':443' };
    const config = await this.render(table, { of: () => [] }, environment);
    return this.#run(config, [...this.#command('check'), '-c'], []);
  }

  #command(id: string): string[] {
    return [
      ...['timeout', '--signal=KILL', String(START_TIMEOUT_SECONDS)],
      // A core dump would put private keys on disk.
      ...['prlimit', '--core=0'],
      ...['env', `RUNTIME_SOCKET=${this.#components.directory.workerFile(id, 'sock')}`],
      `RELAY_SOCKET=${this.#components.directory.relaySocket(id)}`,
      `FALLBACK_SOCKET=${fallbackSocket(id)}`,
      // HAProxy frees the buffers that exceed its cache, and glibc would return each to the kernel.
      ...['MALLOC_TRIM_THRESHOLD_=8388608', 'MALLOC_MMAP_THRESHOLD_=262144'],
      ...[this.#program, '-f', join(this.environment.directory, CONFIG_FILE)],
    ];
  }

  async #run(
    config: ProxyConfig,
    argv: readonly string[],
    fds: readonly number[],
  ): Promise<string> {
    await this.#write(config);
    return alertOf(await atNormalPriority(() => runDetached(argv, fds)));
  }

  /** Synchronous, which on a tmpfs is cheaper than the thread pool. */
  async #write({ files }: ProxyConfig): Promise<void> {
    const { directory } = this.environment;
    const slices = new TimeSlices(this.#components, "write HAProxy's configuration");
    const written = this.#written;
    this.#written = new Map();
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const name of new Set([...readdirSync(directory), ...files.keys()])) {
      const content = files.get(name);
      if (content === undefined) rmSync(join(directory, name));
      else if (content !== written.get(name))
        writeFileSync(join(directory, name), content, { mode: 0o600 });
      if (slices.isUsedUp) await slices.next();
    }
    this.#written = files;
  }
}

function unprivilegedUser(): string[] {
  const [, uid = NOBODY, gid = NOBODY] =
    /^haproxy:[^:]*:([1-9]\d*):(\d+):/m.exec(readFileSync('/etc/passwd', 'utf8')) ?? [];
  return [`uid ${uid}`, `gid ${gid}`];
}

/** The first error, without the PID, which differs at each attempt, and without password hashes. */
function alertOf({ status, errors }: Exit): string {
  if (status === 0) return '';
  const alert = /^\[ALERT\].*? : (.*)/m.exec(errors)?.[1] ?? errors.trim().split('\n').at(-1);
  return (alert || `exit status ${status}`)
    .replace(/\$\w+\$[^\s']+/g, '<hash>')
    .slice(0, MAX_ALERT_LENGTH);
}
