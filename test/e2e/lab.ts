import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { isIPv6 } from 'node:net';
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Api } from '../bench/support/api.ts';
import { eventually } from '../support/eventually.ts';
import { Conversation } from './conversation.ts';
import { tellLogsOfFailures } from './failure-logs.ts';

export const SCRIPT = fileURLToPath(new URL('../../cluster.sh', import.meta.url));
/** Labs of different names do not meet. Test files run at the same time, so each has one of its own. */
export const LAB_NAME = [process.env['SWARM_LAB'] ?? 'e2e', ...testFile()].join('-');
/** What `cluster.sh` gives a step: more where all is emulated. */
const STEP_MS = 1000 * Number(process.env['SWARM_LAB_DEADLINE'] ?? 60);
/** Ends what hangs; no measure of speed, since the machine may be busy. */
const COMMAND_TIMEOUT_MS = 5 * STEP_MS;
/** How long a swarm on a busy machine may take to show what a command asked for. */
export const CONVERGENCE_MS = 2 * STEP_MS;

/** Whether the hosts, the client outside and the registry have IPv6 addresses alone. */
export const IS_IPV6 = process.env['SWARM_E2E_IPV6'] === '1';
/** Of the machine outside the swarm. */
export const CLIENT_ADDRESS = IS_IPV6 ? 'fd77::1' : '192.168.77.1';
export const REGISTRY = `${inUrl(CLIENT_ADDRESS)}:5000`;
export const image = (name: string): string => `${REGISTRY}/${name}`;

/** Flags of `service create` that save the default 5 s of monitoring and 10 s of grace period. */
export const QUICK = ['--update-monitor', '100ms', '--stop-signal', 'KILL'] as const;

export interface LabOptions {
  readonly managers?: number;
  readonly workers?: number;
  /** The names of further hosts, which stay outside the swarm. */
  readonly others?: readonly string[];
  /** The state of each host is on a file system of this size, such as `96m`. */
  readonly disk?: string;
  /** Each daemon has a clock that can be set. */
  readonly clocks?: boolean;
  /** False for hosts that are in no swarm. */
  readonly swarm?: boolean;
  /** False for a lab without images. */
  readonly registry?: boolean;
  /** A built checkout whose programs the hosts start with, instead of this one's. */
  readonly checkout?: string;
  /** A directory with an unpacked package, whose programs the hosts run. */
  readonly package?: string;
  /** A program that the hosts run instead of swarmd. */
  readonly daemon?: string;
  /** For a second lab in one process. */
  readonly name?: string;
  /** For `init`. */
  readonly initFlags?: readonly string[];
}

export interface CommandResult {
  readonly stdout: string;
  readonly stderr: string;
  readonly code: number;
}

// Storm and chaos are no tests, and a hook would make Node print a report of none.
if (process.env['NODE_TEST_CONTEXT']) tellLogsOfFailures(`${directoryOf(LAB_NAME)}/hosts`);

/** Why e2e tests cannot run here, or undefined. */
export const noLab = process.getuid?.() === 0 ? undefined : 'needs root, for network namespaces';

/** The lab of `cluster.sh`, driven as a person would. */
export class Lab {
  /** The one that is up: files of tests that run in one process share it. */
  static #present: { readonly options: string; readonly lab: Promise<Lab> } | undefined;
  /** The environment of each lab that this process has started, by name. */
  static readonly #started = new Map<string, NodeJS.ProcessEnv>();
  readonly name: string;
  readonly hosts: readonly string[];
  readonly #others: readonly string[];
  readonly #env: NodeJS.ProcessEnv;

  private constructor(hosts: readonly string[], options: LabOptions) {
    this.name = options.name ?? LAB_NAME;
    this.#env = {
      SWARM_LAB: this.name,
      ...(options.package && { SWARM_PACKAGE: options.package }),
      ...(options.daemon && { SWARM_LAB_DAEMON: options.daemon }),
    };
    this.hosts = hosts;
    this.#others = options.others ?? [];
  }

  static up(options: LabOptions = {}): Promise<Lab> {
    const text = JSON.stringify(options);
    if (Lab.#present?.options !== text) Lab.#present = { options: text, lab: Lab.#start(options) };
    return Lab.#present.lab;
  }

  static async #start(options: LabOptions): Promise<Lab> {
    const {
      managers = 1,
      workers = 2,
      disk,
      swarm = true,
      registry = true,
      initFlags = [],
    } = options;
    const args = ['up', '--managers', `${managers}`, '--workers', `${workers}`, '--bare'];
    for (const name of options.others ?? []) args.push('--host', name);
    if (disk) args.push('--disk', disk);
    if (options.clocks) args.push('--clocks');
    if (options.checkout) args.push('--checkout', options.checkout);
    if (IS_IPV6) args.push('--ipv6');
    if (!registry) args.push('--no-registry');
    const names = (role: string, count: number) =>
      role === 'manager' && count === 1
        ? ['manager']
        : Array.from({ length: count }, (_, i) => `${role}-${i + 1}`);
    const lab = new Lab([...names('manager', managers), ...names('worker', workers)], options);
    if (process.env['NODE_TEST_CONTEXT']) Lab.#downOnSignal(lab);
    await lab.#script(['down']);
    if (!process.env['SWARM_LAB_PREPARED']) await lab.verb('prepare');
    await lab.verb(...args);
    if (swarm) await lab.makeSwarm(initFlags);
    return lab;
  }

  /** A file's timeout and Ctrl-C skip its hooks. Its lab would slow all later files. */
  static #downOnSignal(lab: Lab): void {
    if (Lab.#started.size === 0) {
      const down = () => {
        for (const env of Lab.#started.values())
          spawnSync(SCRIPT, ['down'], { env: labEnv(env), stdio: 'ignore', timeout: STEP_MS });
        process.exit(1);
      };
      process.once('SIGTERM', down).once('SIGINT', down);
    }
    Lab.#started.set(lab.name, lab.#env);
  }

  async down(): Promise<void> {
    Lab.#present = undefined;
    await this.verb('down');
  }

  get manager(): string {
    return this.hosts[0] as string;
  }

  /** Of the hosts in the order they were started. */
  address(host: string): string {
    return IS_IPV6 ? this.ipv6Address(host) : `192.168.77.${this.#number(host)}`;
  }

  ipv6Address(host: string): string {
    return `fd77::${this.#number(host)}`;
  }

  socket(host: string): string {
    return `unix://${this.file(host, 'run/swarm/swarmd.sock')}`;
  }

  /** A client of the API of every host, to be closed. */
  apis(): Map<string, Api> {
    return new Map(
      this.hosts.map((host) => [host, new Api(this.socket(host).replace('unix://', ''))]),
    );
  }

  /** Where this machine has a file of a host, as cluster.sh lays them out. */
  file(host: string, path: string): string {
    return `${directoryOf(this.name)}/hosts/${host}/${path}`;
  }

  /** The same for one of its state directory. */
  stateFile(host: string, path: string): string {
    return this.file(host, `state/${path}`);
  }

  /** A verb of cluster.sh; throws when it fails. */
  async verb(...args: string[]): Promise<string> {
    return mustSucceed(await this.#script(args), args);
  }

  /** Runs a command inside a host and returns what it printed; throws when it fails. */
  async exec(host: string, ...command: string[]): Promise<string> {
    return mustSucceed(await this.tryExec(host, ...command), [host, ...command]);
  }

  tryExec(host: string, ...command: string[]): Promise<CommandResult> {
    return this.#script(['exec', host, ...command]);
  }

  /** With something to read on standard input. */
  tryExecWith(stdin: string, host: string, ...command: string[]): Promise<CommandResult> {
    return this.#script(['exec', host, ...command], stdin);
  }

  /** Starts a command inside a host that is to be talked with. */
  talk(host: string, ...command: string[]): Conversation {
    return new Conversation(SCRIPT, ['exec', host, ...command], labEnv(this.#env));
  }

  swarmctl(host: string, ...args: string[]): Promise<string> {
    return this.exec(host, 'swarmctl', ...args);
  }

  trySwarmctl(host: string, ...args: string[]): Promise<CommandResult> {
    return this.tryExec(host, 'swarmctl', ...args);
  }

  /** Docker's own command line, run outside of the host that it talks to. */
  docker(host: string, args: readonly string[], stdin = ''): Promise<CommandResult> {
    return run('docker', ['-H', this.socket(host), ...args], stdin);
  }

  /** From the machine outside the swarm. */
  client(...command: string[]): Promise<CommandResult> {
    return this.#script(['client', ...command]);
  }

  /** The same for a command that is to be talked with. */
  talkAsClient(...command: string[]): Conversation {
    return new Conversation(SCRIPT, ['client', ...command], labEnv(this.#env));
  }

  /** The body of http://HOST:PORT/ as the client outside gets it. */
  async http(host: string, port: number, address = this.address(host)): Promise<string> {
    const url = `http://${inUrl(address)}:${port}/`;
    // A lost packet shows as a connect timeout; a slow response only means a busy machine.
    const args = ['curl', '-gsS', '--fail', '--connect-timeout', '3', '--max-time', '15', url];
    return mustSucceed(await this.client(...args), args);
  }

  /** The names of the network namespaces of a host. */
  async namespaces(host: string): Promise<string[]> {
    return lines(await this.exec(host, 'ls', '/run/netns'));
  }

  /** Runs a command inside a network namespace of a host. */
  inNamespace(host: string, namespace: string, ...command: string[]): Promise<string> {
    return this.exec(host, 'nsenter', `--net=/run/netns/${namespace}`, ...command);
  }

  async id(host: string, kind: string, name: string): Promise<string> {
    return this.swarmctl(host, kind, 'inspect', '--format', '{{.ID}}', name);
  }

  async networkId(host: string, name: string): Promise<string> {
    return this.swarmctl(host, 'network', 'inspect', '--format', '{{.Id}}', name);
  }

  /**
   * Waits until a config of this name is there. One that exists already was made by an attempt
   * whose answer was lost with the leader.
   */
  async writeConfig(host: string, name: string): Promise<void> {
    await converges(async () => {
      const create = ['config', 'create', name, '/etc/hostname'];
      const { code, stderr } = await this.trySwarmctl(host, ...create);
      if (!stderr.includes('already exists')) assert.equal(code, 0, stderr);
    });
  }

  /** Who leads, once `from` knows it. */
  async leader(from: string): Promise<string> {
    return converges(async () => {
      const rows = await this.#managerStatus(from);
      const leader = rows.find((row) => row.endsWith(' Leader'));
      assert.ok(leader, rows.join('\n'));
      return leader.split(' ')[0] as string;
    });
  }

  /** Waits until these, and no others, are nodes, and managers that reach each other. */
  async reach(...hosts: readonly string[]): Promise<void> {
    for (const host of hosts) {
      await converges(async () => {
        const rows = await this.#managerStatus(host);
        const reachable = rows.filter((row) => / Ready (Leader|Reachable)$/.test(row));
        assert.deepEqual(reachable.map((row) => row.split(' ')[0]).sort(), [...hosts].sort());
        assert.equal(rows.length, hosts.length, rows.join('\n'));
      });
    }
  }

  /** Has something else listen on a port of a host; resolves with what makes it free again. */
  async occupy(host: string, port: number): Promise<() => Promise<void>> {
    const listening = () => this.exec(host, 'ss', '-tlnH', `sport = :${port}`);
    const pidFile = `/run/listener-${port}.pid`;
    const listen = `node -e "require('net').createServer().listen(${port})"`;
    const start = `${listen} </dev/null >/dev/null 2>&1 & echo $! >${pidFile}`;
    await this.exec(host, 'sh', '-c', start);
    await converges(async () => assert.notEqual(await listening(), ''));
    return async () => {
      await this.exec(host, 'sh', '-c', `kill $(cat ${pidFile})`);
      await converges(async () => assert.equal(await listening(), ''));
    };
  }

  /** The first host inits, the others join. */
  async makeSwarm(initFlags: readonly string[] = []): Promise<void> {
    const own = ['--advertise-addr', this.address(this.manager)];
    await this.swarmctl(this.manager, 'init', ...own, ...initFlags);
    for (const host of this.hosts.slice(1)) {
      const role = host.startsWith('manager') ? 'manager' : 'worker';
      const token = await this.swarmctl(this.manager, 'join-token', '-q', role);
      const address = this.address(host);
      const remote = `${inUrl(this.address(this.manager))}:2377`;
      await this.swarmctl(host, 'join', '--token', token, '--advertise-addr', address, remote);
    }
  }

  #number(host: string): number {
    return 11 + [...this.hosts, ...this.#others].indexOf(host);
  }

  #script(args: readonly string[], stdin = ''): Promise<CommandResult> {
    return run(SCRIPT, args, stdin, this.#env);
  }

  /** What `from` says of each node, e.g. `manager-1 Ready Leader`. */
  async #managerStatus(from: string): Promise<string[]> {
    const format = '{{.Hostname}} {{.Status}} {{.ManagerStatus}}';
    return lines(await this.swarmctl(from, 'node', 'ls', '--format', format));
  }
}

export function inUrl(address: string): string {
  return isIPv6(address) ? `[${address}]` : address;
}

/** The name of the file that Node's test runner started this process for, if it did. */
function testFile(): string[] {
  const isTest = process.env['NODE_TEST_CONTEXT'] !== undefined;
  return isTest ? [basename(process.argv[1] ?? '', '.test.ts')] : [];
}

export function lines(text: string): string[] {
  return text.split('\n').filter((line) => line !== '');
}

/** `eventually` with the patience that a swarm of real containers needs. */
export function converges<T>(check: () => Promise<T>): Promise<T> {
  return eventually(check, CONVERGENCE_MS);
}

/** Runs a verb of cluster.sh, whatever comes of it. */
export function script(...args: string[]): Promise<CommandResult> {
  return run(SCRIPT, args, '');
}

/** Runs a shell command in the checkout, with this lab's name. */
export function shell(command: string): Promise<CommandResult> {
  return run('bash', ['-c', `cd "$0" && ${command}`, dirname(SCRIPT)], '');
}

export function run(
  file: string,
  args: readonly string[],
  stdin: string,
  env?: NodeJS.ProcessEnv,
): Promise<CommandResult> {
  return new Promise((resolve) => {
    const options = {
      env: labEnv(env),
      timeout: COMMAND_TIMEOUT_MS,
      maxBuffer: 64 * 1024 * 1024,
    };
    const child = execFile(file, [...args], options, (error, stdout, stderr) => {
      const code = error ? (typeof error.code === 'number' ? error.code : -1) : 0;
      resolve({ stdout: stdout.trimEnd(), stderr: stderr.trimEnd(), code });
    });
    // What ends before it has read what there is to read has still done its work.
    child.stdin?.on('error', () => undefined);
    child.stdin?.end(stdin);
  });
}

function labEnv(overrides?: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...process.env, SWARM_LAB: LAB_NAME, ...overrides };
}

export function directoryOf(lab: string): string {
  return `/var/tmp/${lab}-lab`;
}

export function mustSucceed(result: CommandResult, args: readonly string[]): string {
  if (result.code === 0) return result.stdout;
  throw new Error(
    `${args.join(' ')}: exit code ${result.code}\n${result.stderr}\n${result.stdout}`,
  );
}
