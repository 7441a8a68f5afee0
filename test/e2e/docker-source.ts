// @needs docker-engine docker-compose sshd

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { fetchDocker } from '../bench/support/docker-engine.ts';
import { ProjectDirectory } from '../support/project-directory.ts';
import { PINNED, programPath } from '../support/tools.ts';
import { CLIENT_ADDRESS, type CommandResult, converges, inUrl, Lab } from './lab.ts';

/** `old-server` is in no swarm. On `manager`, dockerd runs beside swarmd. */
export type DockerHost = 'old-manager' | 'old-worker' | 'old-server' | 'manager';

export const DOCKER_SWARM: readonly DockerHost[] = ['old-manager', 'old-worker'];

const BOOT = fileURLToPath(new URL('migration/boot.sh', import.meta.url));

/**
 * A lab with a cluster, hosts that run Docker, and a laptop that migrates between them. The sshd of
 * `old-worker` refuses the laptop, as on a private network.
 */
export class DockerSource {
  readonly lab: Lab;
  readonly #home: ProjectDirectory;

  private constructor(lab: Lab, home: ProjectDirectory) {
    this.lab = lab;
    this.#home = home;
  }

  /** `workers` are those of the cluster. */
  static async up(hosts: readonly DockerHost[], workers: number): Promise<DockerSource> {
    const home = new ProjectDirectory();
    let lab: Lab | undefined;
    try {
      await writeHome(home, hosts);
      const others = hosts.filter((host) => host !== 'manager');
      lab = await Lab.up({ workers, others, daemon: `${home.path}/daemon` });
      const source = new DockerSource(lab, home);
      await source.#connect(hosts);
      return source;
    } catch (error) {
      await lab?.down();
      home.remove();
      throw error;
    }
  }

  async down(): Promise<void> {
    await this.lab.down();
    this.#home.remove();
  }

  dockerOn(host: DockerHost, ...args: string[]): Promise<string> {
    return this.lab.exec(host, `${this.#home.path}/host-bin/docker`, ...args);
  }

  docker(...args: string[]): Promise<string> {
    return this.dockerOn('old-manager', ...args);
  }

  onWorker(...args: string[]): Promise<string> {
    return this.dockerOn('old-worker', ...args);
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
    const env = [
      `PATH=${path}/bin:${this.lab.file('manager', 'bin')}:${process.env['PATH']}`,
      `HOME=${path}`,
      `XDG_RUNTIME_DIR=${path}`,
      `SWARM_HOST=${this.lab.socket('manager')}`,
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

  async #connect(hosts: readonly DockerHost[]): Promise<void> {
    const { lab } = this;
    const { path } = this.#home;
    this.#home.write(
      'ssh_config',
      `${hosts.map((host) => `Host ${host}\n  HostName ${lab.address(host)}`).join('\n')}
Host old-worker
  ProxyJump old-manager
Host *
  BatchMode yes
  IdentityFile ${path}/user
  UserKnownHostsFile ${path}/known_hosts
`,
    );
    if (!hosts.includes('old-manager')) return;
    const address = lab.address('old-manager');
    await this.docker('swarm', 'init', '--advertise-addr', address);
    const token = await this.docker('swarm', 'join-token', '-q', 'worker');
    await this.onWorker('swarm', 'join', '--token', token, `${inUrl(address)}:2377`);
  }
}

/** The keys, configuration and programs of the laptop and the hosts. */
async function writeHome(home: ProjectDirectory, hosts: readonly DockerHost[]): Promise<void> {
  const { path } = home;
  const { cli, daemon } = await fetchDocker();
  const program = (name: string, script: string) => {
    home.write(name, `#!/bin/sh\n${script}\n`);
    chmodSync(`${path}/${name}`, 0o755);
  };
  for (const name of ['host', 'user'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', `${path}/${name}`]);
  home.write('passwd', `root:*:0:0::${path}:/bin/sh\nsshd:*:65534:65534::/run/sshd:/bin/false\n`);
  home.write('known_hosts', `* ${home.read('host.pub')}`);
  home.write(
    'sshd_config',
    `HostKey ${path}/host
AuthorizedKeysFile ${path}/user.pub
StrictModes no
PidFile none
SetEnv PATH=${path}/host-bin:/usr/bin:/bin
`,
  );
  // ssh finds its configuration through /etc/passwd, not HOME.
  program('bin/ssh', `exec /usr/bin/ssh -F ${path}/ssh_config "$@"`);
  program('docker/cli-plugins/docker-compose', `exec ${PINNED}/docker-compose "$@"`);
  program(
    'host-bin/docker',
    `DOCKER_HOST=unix:///run/docker.sock DOCKER_CONFIG=${path}/docker DOCKER_BUILDKIT=0 exec ${cli} "$@"`,
  );
  program(
    'sshd',
    `[ "$(hostname)" != old-worker ] || set -- "$@" -o DenyUsers=root@${CLIENT_ADDRESS}
exec ${programPath('sshd', PINNED)} "$@"`,
  );
  program(
    'daemon',
    `case $(hostname) in ${hosts.join('|')}) exec ${BOOT} ${path} ${path}/sshd ${daemon} "$@" ;; esac
exec swarmd "$@"`,
  );
}

export function outputOf({ code, stdout, stderr }: CommandResult, status: number): string {
  const output = `${stdout}\n${stderr}`;
  assert.equal(code, status, output);
  return output;
}
