import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { atNormalPriority } from '../../common/process/priority.ts';
import { converges, LAB_NAME } from '../e2e/lab.ts';

const PREFIX_LENGTH = 24;

/** Containers are started in it: it needs all that a machine has. */
const WHOLE = {
  SYSTEMD_NSPAWN_API_VFS_WRITABLE: '1',
  SYSTEMD_SECCOMP: '0',
};

/** A machine with systemd as its first process, plugged into the switch of the lab. */
export class Machine {
  readonly name: string;
  readonly address: string;
  readonly #root: string;
  readonly #netns: string;
  #supervisor = 0;

  constructor(init: { name: string; address: string; root: string }) {
    this.name = init.name;
    this.address = init.address;
    this.#root = init.root;
    this.#netns = `${LAB_NAME}-lab-${init.name}`;
  }

  /** Resolves when all that is to start has started, or failed. */
  async boot(): Promise<void> {
    this.#plug();
    const child = spawn(
      'systemd-nspawn',
      [
        ...['--quiet', '--boot', '--directory', this.#root, `--hostname=${this.name}`],
        ...['--register=no', '--keep-unit', '--capability=all', '--resolv-conf=off'],
        `--network-namespace-path=/run/netns/${this.#netns}`,
        // systemd 256 and later boot on control groups of version 1 only when told to.
        'SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1',
      ],
      { stdio: 'ignore', env: { ...process.env, ...WHOLE } },
    );
    this.#supervisor = child.pid ?? 0;
    await converges(async () => {
      const state = await this.run('sh', '-c', 'systemctl is-system-running --wait || true');
      assert.match(state, /^(running|degraded)$/);
    });
    // Those of version 1 are for looking only, in systemd-nspawn.
    const trees = ['/sys/fs/cgroup', '-mindepth', '1', '-maxdepth', '1', '-type', 'd'];
    const open = ['mount', '-o', 'remount,rw,bind', '{}', ';'];
    await this.run('find', ...trees, '-exec', ...open);
  }

  /** As a power cut does: what its kernel had is gone. */
  async powerOff(): Promise<void> {
    process.kill(this.#first(), 'SIGKILL');
    await converges(async () => {
      if (existsSync(`/proc/${this.#supervisor}`)) throw new Error(`${this.name} does not end`);
    });
    // The kernel clears a namespace away when it has time, and the cable with it.
    execFileSync('ip', ['-n', `${LAB_NAME}-lab-net`, 'link', 'delete', `h-${this.name}`]);
    execFileSync('ip', ['netns', 'delete', this.#netns]);
  }

  /** What a command printed; throws when it fails. */
  async run(...command: string[]): Promise<string> {
    const enter = ['--target', String(this.#first()), '--all', '--', ...command];
    const options = { maxBuffer: 1 << 26 };
    const { stdout } = await atNormalPriority(() => promisify(execFile)('nsenter', enter, options));
    return stdout.trim();
  }

  #first(): number {
    const children = `/proc/${this.#supervisor}/task/${this.#supervisor}/children`;
    const [first] = readFileSync(children, 'utf8').split(' ');
    if (!first) throw new Error(`${this.name} is off`);
    return Number(first);
  }

  #plug(): void {
    const ip = (...args: string[]) => execFileSync('ip', args);
    const [netns, lab, cable] = [this.#netns, `${LAB_NAME}-lab-net`, `h-${this.name}`];
    ip('netns', 'add', netns);
    ip('-n', lab, 'link', 'add', cable, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', netns);
    ip('-n', lab, 'link', 'set', cable, 'master', 'br0', 'up');
    ip('-n', netns, 'link', 'set', 'lo', 'up');
    ip('-n', netns, 'address', 'add', `${this.address}/${PREFIX_LENGTH}`, 'dev', 'eth0');
    ip('-n', netns, 'link', 'set', 'eth0', 'up');
    ip('-n', netns, 'route', 'add', 'default', 'via', '192.168.77.1');
  }
}
