// @needs docker-engine

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { dirname } from 'node:path';
import { fetchDocker } from '../bench/support/docker-engine.ts';
import { ProjectDirectory } from '../support/project-directory.ts';
import { PINNED, programPath } from '../support/tools.ts';
import { type CommandResult, converges, inUrl, LAB_NAME, Lab, lines } from './lab.ts';

/** The accounts exist only in the mount namespace of the lab's host. */
const START_SSHD = 'mkdir -m 755 /run/sshd && mount --bind "$0" /etc/passwd && exec "$@"';

/**
 * A Docker Swarm of a manager and a worker, and a laptop that imports it into `target`. The worker's
 * sshd admits only the manager, as on a private network.
 */
export class DockerSource {
  readonly lab: Lab;
  readonly #target: Lab;
  readonly #cli: string;
  readonly #home = new ProjectDirectory();

  private constructor(lab: Lab, target: Lab, cli: string) {
    this.lab = lab;
    this.#target = target;
    this.#cli = cli;
  }

  static async up(target: Lab): Promise<DockerSource> {
    const { cli, daemon } = await fetchDocker();
    const lab = await Lab.up({ name: `${LAB_NAME}-old`, workers: 1, daemon, swarm: false });
    const source = new DockerSource(lab, target, cli);
    try {
      const address = lab.address('manager');
      await source.docker('swarm', 'init', '--advertise-addr', address);
      const token = await source.docker('swarm', 'join-token', '-q', 'worker');
      await source.onWorker('swarm', 'join', '--token', token, `${inUrl(address)}:2377`);
      await source.#startSsh();
      return source;
    } catch (error) {
      await source.down();
      throw error;
    }
  }

  async down(): Promise<void> {
    await this.lab.down();
    this.#home.remove();
  }

  docker(...args: string[]): Promise<string> {
    return this.lab.exec('manager', this.#cli, ...args);
  }

  onWorker(...args: string[]): Promise<string> {
    return this.lab.exec('worker-1', this.#cli, ...args);
  }

  /** Waits until each service runs all its tasks. */
  async runs(...services: string[]): Promise<void> {
    await converges(async () => {
      const rows = await this.docker('service', 'ls', '--format', '{{.Name}} {{.Replicas}}');
      for (const name of services) assert.match(rows, new RegExp(`^${name} ([1-9])/\\1`, 'm'));
    });
  }

  /** Runs a command in the service's task on the worker. */
  async exec(service: string, ...command: string[]): Promise<string> {
    const id = await this.onWorker('ps', '-qf', `label=com.docker.swarm.service.name=${service}`);
    return this.onWorker('exec', id, ...command);
  }

  /** The words that run a command on the laptop, through the lab's client. */
  onLaptop(...command: string[]): string[] {
    const { path } = this.#home;
    const bin = `${path}/bin:${this.#target.file('manager', 'bin')}:${process.env['PATH']}`;
    const env = [
      `PATH=${bin}`,
      `HOME=${path}`,
      `XDG_RUNTIME_DIR=${path}`,
      `SWARM_HOST=${this.#target.socket('manager')}`,
    ];
    return ['env', '-C', path, ...env, ...command];
  }

  migrateCommand(...flags: string[]): string[] {
    return this.onLaptop('swarmctl', 'cluster', 'migrate', '--from', 'ssh://old-manager', ...flags);
  }

  /** Asserts the exit status, and returns all output. */
  async migrate(status: number, ...flags: string[]): Promise<string> {
    return outputOf(await this.lab.client(...this.migrateCommand(...flags)), status);
  }

  async shell(script: string): Promise<string> {
    return outputOf(await this.lab.client(...this.onLaptop('sh', '-ec', script)), 0);
  }

  /** Runs the commands that an import printed as the way back. */
  async goBack(output: string): Promise<void> {
    const commands = new Set(lines(output).filter((line) => line.startsWith('  docker service')));
    assert.notEqual(commands.size, 0, output);
    for (const command of commands)
      outputOf(
        await this.lab.client(...this.onLaptop('ssh', 'old-manager', command, '--detach')),
        0,
      );
  }

  async #startSsh(): Promise<void> {
    const { lab } = this;
    const home = this.#home;
    const { path } = home;
    for (const name of ['host', 'user'])
      execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', `${path}/${name}`]);
    home.write('passwd', `root:*:0:0::${path}:/bin/sh\nsshd:*:65534:65534::/run/sshd:/bin/false\n`);
    home.write('known_hosts', `* ${home.read('host.pub')}`);
    home.write(
      'ssh_config',
      `Host old-manager
  HostName ${lab.address('manager')}
Host old-worker
  HostName ${lab.address('worker-1')}
  ProxyJump old-manager
Host *
  BatchMode yes
  IdentityFile ${path}/user
  UserKnownHostsFile ${path}/known_hosts
`,
    );
    home.write(
      'sshd_config',
      `HostKey ${path}/host
AuthorizedKeysFile ${path}/user.pub
StrictModes no
PidFile none
SetEnv PATH=${dirname(this.#cli)}:/usr/bin:/bin DOCKER_HOST=unix:///run/swarm/swarmd.sock
`,
    );
    // ssh finds its configuration through /etc/passwd, not HOME.
    home.write('bin/ssh', `#!/bin/sh\nexec /usr/bin/ssh -F ${path}/ssh_config "$@"\n`);
    chmodSync(`${path}/bin/ssh`, 0o755);
    for (const host of lab.hosts) {
      const allowed = `AllowUsers=root@${host === 'manager' ? '*' : lab.address('manager')}`;
      const sshd = [programPath('sshd', PINNED), '-f', `${path}/sshd_config`, '-o', allowed];
      await lab.exec(host, 'sh', '-c', START_SSHD, `${path}/passwd`, ...sshd);
    }
    await converges(() => this.shell('ssh old-worker true'));
  }
}

function outputOf({ code, stdout, stderr }: CommandResult, status: number): string {
  const output = `${stdout}\n${stderr}`;
  assert.equal(code, status, output);
  return output;
}
