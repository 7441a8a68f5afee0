import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { systemClock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import type { Architecture } from '../../../swarmctl/cluster/release/manifest.ts';
import { eventually } from '../../support/eventually.ts';
import { emulation, QEMU } from '../../support/guest/boot.ts';

const BUILD = 'test/e2e/host/build-image.sh';
const CACHE = '/var/tmp/swarm-host';
const TIMEOUT_MS = 1_000_000;
/** The guest's gateway, which QEMU maps to this machine's loopback. */
export const GATEWAY = '172.30.2.2';

const MACHINES: Readonly<Record<Architecture, { qemu: readonly string[]; console: string }>> = {
  amd64: { qemu: [QEMU, ...emulation('single')], console: 'ttyS0' },
  // The CPU of Graviton 2 and Ampere Altra. It has no pointer authentication, which is slow to emulate.
  arm64: {
    qemu: ['qemu-system-aarch64', '-machine', 'virt', ...emulation('multi'), '-cpu', 'neoverse-n1'],
    console: 'ttyAMA0',
  },
};

export const converges = <T>(check: () => Promise<T> | T): Promise<T> => eventually(check, 300_000);

export interface GuestOptions {
  readonly architecture: Architecture;
  /** A tap device in a network namespace, which becomes the guest's `eth1`. */
  readonly tap?: { readonly netns: string; readonly name: string };
}

/** The directory with the guest's disk and kernel, built once for each version of the script. */
function image(architecture: Architecture): string {
  const version = createHash('sha256').update(readFileSync(BUILD)).digest('hex').slice(0, 12);
  const dir = join(CACHE, `${architecture}-${version}`);
  if (existsSync(join(dir, 'disk.img'))) return dir;
  mkdirSync(dir, { recursive: true });
  execFileSync(BUILD, [dir, architecture], { stdio: ['ignore', 'ignore', 'inherit'] });
  return dir;
}

function nic(id: string, backend: string): string[] {
  return ['-netdev', `${backend},id=${id}`, '-device', `virtio-net-pci,netdev=${id},romfile=`];
}

/** A Debian host in QEMU. Its disk keeps changes across reboots, and drops them at the end. */
export class Guest {
  readonly #dir = mkdtempSync(join(tmpdir(), 'swarm-host-'));
  readonly #options: GuestOptions;
  #qemu: ChildProcess | undefined;
  #port: Socket | undefined;
  #lines: AsyncIterator<string> | undefined;

  constructor(options: GuestOptions) {
    this.#options = options;
  }

  /** A file of the guest's image. */
  imageFile(path: string): Buffer {
    return readFileSync(join(image(this.#options.architecture), 'root', path));
  }

  /** A test that shows the daemon's log if it fails. */
  step(title: string, body: () => Promise<void>): void {
    test(title, () =>
      body().catch(async (error: unknown) => {
        console.log(await this.run('journalctl -q -u "swarmd*" | grep -v event-loop | tail -40'));
        throw error;
      }),
    );
  }

  /** `files` appear in /mnt: each is a path on this machine, or the content. */
  async boot(files: Readonly<Record<string, string | Buffer>>): Promise<void> {
    const disk = join(image(this.#options.architecture), 'disk.img');
    execFileSync('cp', ['--sparse=always', disk, this.#dir]);
    this.#writePayload(files);
    await this.#powerOn();
  }

  async #powerOn(): Promise<void> {
    const { architecture, tap } = this.#options;
    const machine = MACHINES[architecture];
    const [base, port] = [image(architecture), join(this.#dir, 'port')];
    const server = createServer().listen(port);
    await once(server, 'listening');
    this.#qemu = spawn(
      'nsenter',
      [
        `--net=${tap ? `/run/netns/${tap.netns}` : '/proc/self/ns/net'}`,
        ...[...machine.qemu, '-m', '3072', '-nodefaults', '-nographic', '-no-reboot'],
        ...['-kernel', join(base, 'vmlinuz'), '-initrd', join(base, 'initrd.img')],
        ...[
          '-append',
          `root=/dev/vda rw console=${machine.console} net.ifnames=0 mitigations=off panic=-1 systemd.default_timeout_start_sec=600 systemd.default_device_timeout_sec=600`,
        ],
        ...['-drive', `file=${this.#dir}/disk.img,format=raw,if=virtio,cache=unsafe`],
        ...['-drive', `file=${this.#dir}/files.img,format=raw,if=virtio,readonly=on`],
        ...nic('eth0', `user,net=172.30.2.0/24,host=${GATEWAY},ipv6=off`),
        ...(tap ? nic('eth1', `tap,ifname=${tap.name},script=no,downscript=no`) : []),
        ...['-device', 'virtio-rng-pci', '-serial', `file:${this.#dir}/console`],
        ...['-device', 'virtio-serial-pci', '-chardev', `socket,id=test,path=${port}`],
        ...['-device', 'virtserialport,chardev=test,name=test'],
      ],
      { stdio: ['ignore', 'ignore', 'inherit'] },
    );
    const [socket] = (await once(server, 'connection')) as [Socket];
    server.close();
    this.#port = socket;
    this.#lines = createInterface(socket)[Symbol.asyncIterator]();
    await this.#untilReady();
  }

  /** Runs a script with `sh -e`; resolves with its output, and rejects with that if it fails. */
  async run(script: string): Promise<string> {
    this.#send(script);
    const [status, encoded = ''] = (await this.#nextLine()).split(' ');
    const output = Buffer.from(encoded, 'base64').toString().trim();
    if (status !== '0') throw new Error(`exit code ${status} from: ${script}\n${output}`);
    return output;
  }

  /** Starts a new QEMU: after a reset, the old one is so slow that the boot times out. */
  async reboot(): Promise<void> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    this.#send('systemctl reboot');
    await once(this.#qemu as ChildProcess, 'exit', { signal });
    this.#port?.destroy();
    await this.#powerOn();
  }

  async close(): Promise<void> {
    this.#port?.destroy();
    if (this.#qemu?.kill('SIGKILL')) await once(this.#qemu, 'exit');
    rmSync(this.#dir, { recursive: true });
  }

  #send(script: string): void {
    this.#port?.write(`${Buffer.from(script).toString('base64')}\n`);
  }

  async #untilReady(): Promise<void> {
    while ((await this.#nextLine()) !== 'ready');
    await this.run('systemctl is-system-running --wait || true');
  }

  #nextLine(): Promise<string> {
    const late = () => {
      const screen = readFileSync(join(this.#dir, 'console'), 'utf8').slice(-4_000);
      return new Error(`the guest does not answer; its console ends with:\n${screen}`);
    };
    return within(systemClock, { ms: TIMEOUT_MS, late }, async () => {
      const line = await this.#lines?.next();
      if (!line || line.done) throw late();
      return line.value;
    });
  }

  #writePayload(files: Readonly<Record<string, string | Buffer>>): void {
    const [tree, disk] = [join(this.#dir, 'files'), join(this.#dir, 'files.img')];
    cpSync('test/e2e/host/agent.sh', join(tree, 'agent.sh'));
    for (const [name, from] of Object.entries(files)) {
      mkdirSync(dirname(join(tree, name)), { recursive: true });
      if (typeof from === 'string') cpSync(from, join(tree, name));
      else writeFileSync(join(tree, name), from);
    }
    execFileSync('mke2fs', ['-q', '-t', 'ext4', '-d', tree, disk, '512M']);
  }
}
