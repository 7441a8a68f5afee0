import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { atNormalPriority } from '../../../common/system/process/priority.ts';
import { converges, directoryOf, LAB_NAME, script } from '../lab.ts';
import { systemImage } from './system-image.ts';

const PREFIX_LENGTH = 24;
/** With `--keep-unit`, systemd-nspawn leaves a reboot to its supervisor. */
const EXIT_REBOOT = 133;
const BOOT = join(import.meta.dirname, 'boot.sh');
const ENV = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', DEBIAN_FRONTEND: 'noninteractive' };

/**
 * A machine that boots systemd, on the lab's switch. Its files follow the layout of cluster.sh, whose
 * `exec`, `partition`, `poweroff` and `down` therefore apply to it, also after a test was killed.
 */
export class Machine {
  readonly name: string;
  readonly address: string;
  readonly #image: string;
  readonly #home: string;
  #supervisor = 0;
  /** How often the machine has rebooted itself. */
  reboots = 0;
  /** Delays the next boot after a reboot until it resolves. */
  beforeBoot: () => Promise<unknown> = async () => {};

  constructor(init: { name: string; address: string; suite?: string }) {
    this.name = init.name;
    this.address = init.address;
    this.#image = systemImage(init.suite);
    this.#home = homeOf(init.name);
    mkdirSync(this.#home, { recursive: true });
    // A copy, because containerd's overlays cannot be stacked on an overlay.
    execFileSync('cp', ['-a', join(this.#image, 'root'), this.#home]);
    this.write('/etc/hostname', `${this.name}\n`);
    this.write('/etc/hosts', `127.0.0.1 localhost\n127.0.1.1 ${this.name}\n`);
    generateSshKey(this.file('/etc/ssh/ssh_host_ed25519_key'));
  }

  /** Where the real host has a file of this machine; not one below /run or /tmp. */
  file(path: string): string {
    return join(this.#home, 'root', path);
  }

  write(path: string, content: string | Buffer): void {
    mkdirSync(dirname(this.file(path)), { recursive: true });
    writeFileSync(this.file(path), content);
  }

  /** Resolves when every unit has started or failed. */
  async boot(): Promise<void> {
    const netns = plug(this.name, this.address);
    const logFile = join(this.#home, 'boot.log');
    const log = openSync(logFile, 'w');
    const child = spawn(
      'unshare',
      [
        ...['--mount', BOOT, `/${LAB_NAME}-lab/${this.name}`],
        ...['--quiet', '--boot', '--directory', this.file('/'), `--machine=${this.name}`],
        ...['--register=no', '--keep-unit', '--capability=all', '--resolv-conf=off'],
        ...['--link-journal=no', `--bind-ro=${this.#image}/apt:/var/local/apt`],
        `--network-namespace-path=/run/netns/${netns}`,
        // systemd 256 and later boot on cgroup v1 only when told to.
        'SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1',
      ],
      { stdio: ['ignore', log, log], detached: true },
    );
    closeSync(log);
    child.once('exit', (code) => code === EXIT_REBOOT && this.#reboot());
    this.#supervisor = child.pid ?? 0;
    writeFileSync(join(this.#home, 'pid'), `${this.#supervisor}`);
    await converges(async () => {
      if (child.exitCode !== null) return;
      const state = await this.run('sh', '-c', 'systemctl is-system-running --wait || true');
      assert.match(state, /^(running|degraded)$/);
    });
    assert.equal(child.exitCode, null, readFileSync(logFile, 'utf8'));
    writeFileSync(join(this.#home, 'init'), `${this.#first()}`);
  }

  /** A power cut: all kernel state is lost. */
  async powerOff(): Promise<void> {
    const { code, stderr } = await script('poweroff', this.name);
    assert.equal(code, 0, stderr);
  }

  async remove(): Promise<void> {
    await this.powerOff();
    rmSync(this.#home, { recursive: true });
  }

  /** The output of a command run as root; throws when it fails. */
  async run(...command: string[]): Promise<string> {
    const enter = ['--target', String(this.#first()), '--all', '--', ...command];
    const options = { maxBuffer: 1 << 26, env: ENV };
    const { stdout } = await atNormalPriority(() => promisify(execFile)('nsenter', enter, options));
    return stdout.trim();
  }

  async #reboot(): Promise<void> {
    this.reboots++;
    await this.powerOff();
    await this.beforeBoot();
    await this.boot();
  }

  #first(): number {
    const children = `/proc/${this.#supervisor}/task/${this.#supervisor}/children`;
    const [first] = readFileSync(children, 'utf8').split(' ');
    if (!first) throw new Error(`${this.name} is off`);
    // Early in a boot, the child is a helper of systemd-nspawn that shares the real host's namespaces.
    assert.equal(readFileSync(`/proc/${first}/comm`, 'utf8'), 'systemd\n');
    return Number(first);
  }
}

const homeOf = (name: string) => join(directoryOf(LAB_NAME), 'hosts', name);

/** Adds a network namespace to the lab's switch, until the lab goes down. Returns its name. */
export function plug(name: string, address: string): string {
  mkdirSync(homeOf(name), { recursive: true });
  writeFileSync(join(homeOf(name), 'address'), address);
  const ip = (...args: string[]) => execFileSync('ip', args);
  const [netns, lab, cable] = [`${LAB_NAME}-lab-${name}`, `${LAB_NAME}-lab-net`, `h-${name}`];
  ip('netns', 'add', netns);
  ip('-n', lab, 'link', 'add', cable, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', netns);
  ip('-n', lab, 'link', 'set', cable, 'master', 'br0', 'up');
  ip('-n', netns, 'link', 'set', 'lo', 'up');
  ip('-n', netns, 'address', 'add', `${address}/${PREFIX_LENGTH}`, 'dev', 'eth0');
  // A constant MAC address keeps the peers' ARP caches valid across a reboot.
  const octets = address.split('.').map((octet) => Number(octet).toString(16).padStart(2, '0'));
  ip('-n', netns, 'link', 'set', 'eth0', 'address', ['02', '00', ...octets].join(':'), 'up');
  ip('-n', netns, 'route', 'add', 'default', 'via', '192.168.77.1');
  return netns;
}

export function generateSshKey(path: string): void {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', path]);
}
