import { spawn } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { VERSION } from '../../../common/base/version.ts';
import { type CommandResult, directoryOf, LAB_NAME, mustSucceed, run, SCRIPT } from '../lab.ts';
import { generateSshKey, type Machine } from './machine.ts';

const ENTER = join(import.meta.dirname, 'laptop.sh');
const CHECKOUT_CLIENT = join(dirname(SCRIPT), 'dist/programs/swarmctl.cjs');

/** A user's computer on the lab's switch, with its own home directory, SSH key, host names and npm prefix. */
export class Laptop {
  readonly #directory = join(directoryOf(LAB_NAME), 'laptop');
  readonly home = join(this.#directory, 'home');
  /** The working directory of commands. */
  cwd = this.home;
  /** The whole environment of commands. */
  readonly env: Record<string, string> = {
    HOME: this.home,
    PATH: `${this.home}/.local/bin:${this.home}/bin:${dirname(process.execPath)}:/usr/bin:/bin`,
    XDG_RUNTIME_DIR: '/run/user/0',
    LANG: 'C.UTF-8',
  };

  constructor() {
    this.write('.ssh/config', '');
    mkdirSync(join(this.#directory, 'run/user/0'), { recursive: true, mode: 0o700 });
    this.write('.npmrc', `prefix=${this.home}/.local\nupdate-notifier=false\n`);
    this.write('../passwd', `root:x:0:0::${this.home}:/bin/bash\n`);
    this.write('../hosts', '127.0.0.1 localhost\n');
    this.write('../resolv.conf', 'nameserver 127.0.0.1\n');
    generateSshKey(join(this.home, '.ssh/id_ed25519'));
  }

  /** `path` is relative to the home directory. */
  write(path: string, content: string, mode = 0o644): void {
    const file = join(this.home, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content, { mode });
  }

  /** Makes `ssh root@NAME` and `ssh admin@NAME` work without a prompt. */
  authorize(machine: Machine): void {
    const { name, address } = machine;
    const userKey = readFileSync(join(this.home, '.ssh/id_ed25519.pub'));
    const hostKey = readFileSync(machine.file('/etc/ssh/ssh_host_ed25519_key.pub'), 'utf8');
    for (const home of ['/root', '/home/admin'])
      machine.write(`${home}/.ssh/authorized_keys`, userKey);
    appendFileSync(join(this.home, '.ssh/known_hosts'), `${name},${address} ${hostKey}`);
    appendFileSync(join(this.#directory, 'hosts'), `${address} ${name}\n`);
  }

  installClient(release: string): Promise<string> {
    return this.run('npm', 'install', '-g', join(release, `swarm-ts-client-${VERSION}.tgz`));
  }

  /** Provides the checkout's `swarmctl`, until a client is installed. */
  useCheckoutClient(): void {
    this.env['CHECKOUT_CLIENT'] = CHECKOUT_CLIENT;
    this.write('bin/swarmctl', '#!/bin/sh\nexec node -- "$CHECKOUT_CLIENT" "$@"\n', 0o755);
  }

  /** The output of a command; throws when it fails. */
  async run(...command: string[]): Promise<string> {
    return mustSucceed(await this.tryRun(...command), command);
  }

  tryRun(...command: string[]): Promise<CommandResult> {
    return this.tryRunWith('', ...command);
  }

  tryRunWith(stdin: string, ...command: string[]): Promise<CommandResult> {
    return run('nsenter', this.#enter(command), stdin);
  }

  /** The child is the command itself, so signals reach it. */
  spawn(command: readonly string[], stdio: 'pipe' | 'inherit' | 'ignore' = 'pipe') {
    return spawn('nsenter', this.#enter(command), { stdio });
  }

  #enter(command: readonly string[]): string[] {
    const variables = Object.entries(this.env).map(([name, value]) => `${name}=${value}`);
    return [
      ...[`--net=/run/netns/${LAB_NAME}-lab-net`, 'unshare', '--mount', ENTER, this.#directory],
      ...['env', '-i', `--chdir=${this.cwd}`, ...variables, ...command],
    ];
  }
}
