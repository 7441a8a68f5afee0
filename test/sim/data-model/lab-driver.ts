import { existsSync } from 'node:fs';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { converges, inUrl, type Lab, lines } from '../../e2e/lab.ts';
import { type BeginAccess, type Copy, copyOf, type Driver, type ServiceState } from './driver.ts';
import { ifMissing, LabForks, readLog } from './lab-forks.ts';
import { openJournal, PROGRAM } from './lab-journal.ts';
import {
  composeFile,
  keyOf,
  oneOffArguments,
  serviceArguments,
  standaloneArguments,
} from './lab-specs.ts';
import { isKept } from './last-copies.ts';
import { HOSTS, type Operation, retentionOf, STACK } from './steps.ts';
import { BIND_SOURCE, groupOf } from './workloads.ts';

class Refusal extends Error {}

const TARGET = 'nas';
const SIMULATOR_ONLY = 'only the simulator performs this step';
const CONTAINER_COMMANDS = {
  'stop-containers': ['stop'],
  'start-containers': ['start'],
  'remove-containers': ['rm', '--force'],
};

/** Drives a lab with one manager, which runs no tasks, and a worker for each of `HOSTS`, through swarmctl. */
export class LabDriver implements Driver {
  readonly #lab: Lab;
  /** Visible on all hosts. */
  readonly #dir: string;
  readonly #closeJournal: () => void;
  /** By hostname, which is ambiguous once a host has joined twice. */
  readonly #nodeIds = new Map<string, string>();
  /** The hostnames of the standalone containers, by name. */
  readonly #containers = new Map<string, string>();
  readonly #forks: LabForks;
  #names = 0;

  private constructor(lab: Lab, dir: string, begin: BeginAccess) {
    this.#lab = lab;
    this.#dir = dir;
    this.#forks = new LabForks(() => this.#volumes(), dir);
    this.#closeJournal = openJournal(`${dir}/journal`, begin);
  }

  static async open(lab: Lab, begin: BeginAccess): Promise<LabDriver> {
    await lab.swarmctl(lab.manager, 'node', 'update', '--availability=drain', lab.manager);
    const dir = await mkdtemp('/var/tmp/data-model-');
    await writeFile(`${dir}/program`, PROGRAM);
    const driver = new LabDriver(lab, dir, begin);
    for (const host of HOSTS) await driver.#noteNodeId(hostnameOf(host));
    return driver;
  }

  async close(): Promise<void> {
    this.#closeJournal();
    await rm(this.#dir, { recursive: true });
  }

  async perform(operation: Operation): Promise<string | undefined> {
    try {
      await this.#request(operation);
      return undefined;
    } catch (error) {
      if (error instanceof Refusal) return error.message;
      throw error;
    }
  }

  /** The delay is part of the scenario: no verdict depends on its length. */
  pass(ms: number): Promise<void> {
    return setTimeout(ms);
  }

  /** Only volumes: standby copies and backups are in the product's own formats. */
  async copies(): Promise<Copy[]> {
    const copies: Copy[] = [];
    for (const { host, volume, path } of await this.#volumes())
      copies.push(copyOf('volume', host, volume, await readLog(`${path}/log`)));
    // A kept volume is empty before its files are renamed into it, and while it is being removed.
    return copies.filter((copy) => copy.length > 0 || !isKept(copy));
  }

  async services(): Promise<ServiceState[]> {
    const rows = await this.#manage('service', 'ls', '--format={{.Name}} {{.Mode}} {{.Replicas}}');
    const services: ServiceState[] = [];
    for (const row of lines(rows)) {
      const [name = ''] = row.split(' ');
      if (name.includes('-run-')) continue;
      const replicas = Number(/ replicated \d+\/(\d+)/.exec(row)?.[1] ?? 1);
      const { stdout } = await this.#lab.trySwarmctl(this.#lab.manager, 'why', name);
      services.push({ name, replicas, reasons: stdout.replaceAll(/\s+/g, ' ') });
    }
    return services;
  }

  async #request(operation: Operation): Promise<unknown> {
    if ('host' in operation) return this.#requestFor(hostnameOf(operation.host), operation);
    switch (operation.kind) {
      case 'deploy':
      case 'rename': {
        const path = `${this.#dir}/compose.yaml`;
        await writeFile(path, composeFile(operation.file, this.#dir));
        const prune = operation.prune ? ['--prune'] : [];
        return this.#manage('stack', 'deploy', '-d', '--force', ...prune, '-c', path, STACK);
      }
      case 'rollback':
        return this.#manage('stack', 'rollback', '-d', STACK);
      case 'remove-stack':
        return this.#manage('stack', 'rm', '-d', STACK);
      case 'create':
        return this.#service('create', ...serviceArguments(operation.workload, this.#dir));
      case 'remove':
        return this.#manage('service', 'rm', operation.service);
      case 'cron-run':
        return this.#manage('job', 'run', '-d', operation.service);
      case 'promote-canary':
        return this.#service('promote', operation.service);
      case 'scale':
        return this.#service('scale', `${operation.service}=${operation.replicas}`);
      case 'update':
        return this.#service(
          'update',
          '--force',
          '--update-order',
          operation.order,
          operation.service,
        );
      case 'rebalance':
        return this.#service('rebalance');
      case 'remove-old-nodes':
        return this.#removeOldNodes();
      case 'release':
        return this.#manage('volume', 'release', operation.copy);
      case 'standby':
        return this.#manage('volume', 'update', '--standby=5s', operation.volume);
      case 'no-standby':
        return this.#manage('volume', 'update', '--no-standby', operation.volume);
      case 'promote':
        return this.#install(operation.volume, 'volume', 'promote', '--yes');
      case 'backup-policy':
        await this.#addTarget();
        return this.#manage(
          'volume',
          'update',
          `--backup=${TARGET}`,
          `--backup-keep=${retentionOf(operation.keep)}`,
          operation.volume,
        );
      case 'back-up-volume':
        await this.#addTarget();
        return this.#manage('backup', 'run', operation.volume);
      case 'restore-volume':
        await this.#addTarget();
        return this.#install(operation.volume, 'backup', 'restore', '--yes', '--timeout=20s');
      case 'down':
        return this.#manage('stack', 'down', '--volumes', '--yes', '-p', STACK).catch((error) => {
          // It exits with 1 if a node that is down has a copy, although it has deleted the others.
          if (!/\bDeleted \S+ on /.test(error.message)) throw error;
        });
      case 'stop':
      case 'start':
        return this.#manage('stack', operation.kind, '-p', STACK, keyOf(operation.service));
      case 'run':
        return this.#manage('stack', 'run', '-p', STACK, ...oneOffArguments(operation));
      case 'remove-kept':
      case 'sleep':
      case 'disaster':
        throw new Refusal(SIMULATOR_ONLY);
      case 'failover':
        return this.#failOver();
      case 'backup':
        await rm(this.#backup, { force: true });
        return this.#manage('swarm', 'backup', '-o', this.#backup);
      case 'recover':
        return this.#recover();
      default:
        return this.#applyToContainers(operation.kind);
    }
  }

  async #requestFor(hostname: string, operation: Extract<Operation, { host: string }>) {
    const node = this.#nodeIds.get(hostname) as string;
    switch (operation.kind) {
      case 'move': {
        const to = this.#nodeIds.get(hostnameOf(operation.to));
        return this.#manage('volume', 'move', '-d', `${node}/${operation.volume}`, `--to=${to}`);
      }
      case 'drain':
        return this.#manage(
          'node',
          'drain',
          node,
          ...(operation.movesVolumes ? ['--move-volumes'] : []),
        );
      case 'pause':
        return this.#manage('node', 'update', '--availability=pause', node);
      case 'activate':
        return this.#manage('node', 'update', '--availability=active', node);
      case 'power-off':
        return this.#lab.verb('poweroff', hostname);
      case 'power-on':
        return this.#lab.verb('restart', hostname);
      case 'leave':
        return this.#leave(hostname, operation.removesNode ? node : undefined);
      case 'join':
        return this.#join(hostname);
      case 'adopt':
        return this.#manage('volume', 'adopt', `${node}/${operation.volume}`);
      case 'empty':
        return rm(this.#lab.stateFile(hostname, `volumes/${operation.volume}/_data/log`), {
          force: true,
        });
      case 'export':
        return this.#manage(
          'volume',
          'export',
          '-f',
          '-o',
          this.#archive(operation.volume),
          `${node}/${operation.volume}`,
        );
      case 'import': {
        const { volume } = operation;
        const flags = ['--stop', '--force', '-i', this.#archive(volume)];
        return this.#forks.marking([volume], () =>
          this.#manage('volume', 'import', '--detach', ...flags, `${node}/${volume}`),
        );
      }
      case 'image':
      case 'rewind':
        throw new Refusal(SIMULATOR_ONLY);
      case 'prune':
        return this.#swarmctl(hostname, 'volume', 'prune', '--all', '--force');
      case 'remove-volume':
        return this.#swarmctl(hostname, 'volume', 'rm', operation.volume);
      case 'container':
        return this.#command(hostname, operation);
      case 'run-container': {
        const name = `standalone-${++this.#names}`;
        this.#containers.set(name, hostname);
        const rest = standaloneArguments(hostname, operation.volume, this.#dir);
        return this.#swarmctl(hostname, 'run', '-d', `--name=${name}`, ...rest);
      }
    }
  }

  async #command(hostname: string, { command, of }: Extract<Operation, { kind: 'container' }>) {
    const states = of === 'finished' ? ['exited'] : ['created', 'running', 'paused'];
    const filters = ['is-task=true', ...states.map((state) => `status=${state}`)];
    const ids = await this.#swarmctl(
      hostname,
      'ps',
      '-aq',
      ...filters.map((one) => `--filter=${one}`),
    );
    if (!ids) throw new Refusal('no such container');
    await this.#swarmctl(
      hostname,
      command,
      ...(command === 'rm' ? ['--force'] : []),
      ...lines(ids),
    );
  }

  async #volumes(): Promise<{ host: string; volume: string; path: string }[]> {
    const volumes = [];
    for (const host of HOSTS) {
      const dir = this.#lab.stateFile(hostnameOf(host), 'volumes');
      for (const volume of await readdir(dir).catch(ifMissing([])))
        volumes.push({ host, volume, path: `${dir}/${volume}/_data` });
      const path = this.#lab.file(hostnameOf(host), BIND_SOURCE);
      volumes.push({ host, volume: BIND_SOURCE, path });
    }
    return volumes.filter(({ path }) => existsSync(path));
  }

  #install(volume: string, ...command: string[]): Promise<void> {
    return this.#forks.marking(groupOf(volume), () => this.#manage(...command, volume));
  }

  /** A recovered manager may not have it. */
  async #addTarget(): Promise<void> {
    if ((await this.#manage('backup', 'target', 'ls')).includes(TARGET)) return;
    const password = `${this.#dir}/password`;
    await writeFile(password, 'the password of the model test', { mode: 0o600 });
    await this.#manage(
      'backup',
      'target',
      'add',
      `--password-file=${password}`,
      TARGET,
      `${this.#dir}/target`,
    );
  }

  #archive(volume: string): string {
    return `${this.#dir}/${volume}.tar`;
  }

  async #removeOldNodes(): Promise<void> {
    const current = [...this.#nodeIds.values()];
    for (const id of lines(await this.#manage('node', 'ls', '-q', '--filter=role=worker'))) {
      if (!current.includes(id)) await this.#manage('node', 'rm', '--force', id);
    }
  }

  async #failOver(): Promise<void> {
    const lab = this.#lab;
    await lab.verb('kill', lab.manager);
    await lab.verb('restart', lab.manager);
    await lab.leader(lab.manager);
  }

  async #recover(): Promise<void> {
    const lab = this.#lab;
    await lab.swarmctl(lab.manager, 'swarm', 'leave', '--force');
    const address = `--advertise-addr=${lab.address(lab.manager)}`;
    await lab.swarmctl(lab.manager, 'swarm', 'recover', this.#backup, address, '--yes');
  }

  async #leave(hostname: string, nodeToRemove: string | undefined): Promise<void> {
    const lab = this.#lab;
    await lab.swarmctl(hostname, 'swarm', 'leave');
    // A recovered manager may not know the node.
    if (nodeToRemove) await lab.trySwarmctl(lab.manager, 'node', 'rm', '--force', nodeToRemove);
  }

  async #join(hostname: string): Promise<void> {
    const lab = this.#lab;
    const token = await lab.swarmctl(lab.manager, 'join-token', '-q', 'worker');
    const flags = [`--token=${token}`, `--advertise-addr=${lab.address(hostname)}`];
    await lab.swarmctl(hostname, 'join', ...flags, `${inUrl(lab.address(lab.manager))}:2377`);
    await this.#noteNodeId(hostname);
  }

  async #noteNodeId(hostname: string): Promise<void> {
    const ask = () => this.#lab.swarmctl(hostname, 'info', '--format={{.Swarm.NodeID}}');
    this.#nodeIds.set(hostname, await converges(ask));
  }

  async #applyToContainers(kind: keyof typeof CONTAINER_COMMANDS): Promise<void> {
    const errors: string[] = [];
    for (const [name, hostname] of this.#containers) {
      const result = await this.#lab.trySwarmctl(hostname, ...CONTAINER_COMMANDS[kind], name);
      if (result.code !== 0) errors.push(result.stderr);
      else if (kind === 'remove-containers') this.#containers.delete(name);
    }
    if (errors.length > 0) throw new Refusal(errors.join('; '));
  }

  get #backup(): string {
    return `${this.#dir}/backup.tar`;
  }

  #service(command: string, ...args: string[]): Promise<string> {
    return this.#manage('service', command, '-d', ...args);
  }

  #manage(...args: string[]): Promise<string> {
    return this.#swarmctl(this.#lab.manager, ...args);
  }

  async #swarmctl(hostname: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#lab.trySwarmctl(hostname, ...args);
    if (code === 0) return stdout;
    // A usage error must not pass for a refusal: the step would never test anything.
    if (/unknown (option|command|flag)|--help/.test(stderr)) throw new Error(stderr);
    throw new Refusal(stderr.replaceAll(/\s+/g, ' '));
  }
}

function hostnameOf(host: string): string {
  return host.replace('n', 'worker-');
}
