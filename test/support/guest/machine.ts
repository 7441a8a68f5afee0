import { spawn } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { eventually } from '../eventually.ts';
import { BUSYBOX } from '../tools.ts';
import { archiveOf } from './archive.ts';
import { boot } from './boot.ts';
import { bundleTest, koffi, noGuest } from './guest.ts';
import { debianLinux, moduleFiles } from './linux.ts';

const INIT = 'test/support/guest/machine-init';
const STAGE = 'test/support/guest/machine-start';
/** Where packages of Debian have it: part of QEMU until version 7, then one of its own. */
const DAEMONS = ['/usr/libexec/virtiofsd', '/usr/lib/qemu/virtiofsd'];
/** The guest gets at the files of this machine with these, and has all others from there. */
const FIRST_MODULES = /\/(virtio[^/]*|fuse|overlay)\.ko|\/modules\.(dep|alias|symbols)$/;
/** What is written there is in memory. */
const MEMORY_MB = 4096;

export interface MachineTest {
  /** Its entry point. */
  readonly file: string;
  /** Variables of its environment: names and values without spaces. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

/** Why no guest can have the files of this machine, or false. */
export function noGuestMachine(): string | false {
  if (process.getuid?.() !== 0) return 'needs root, to show a virtual machine all files';
  if (!virtiofsd()) return 'a virtual machine takes virtiofsd, which is not installed';
  return noGuest();
}

/**
 * Runs a file of tests as root in a virtual machine that has all programs and files of this one, and a kernel of
 * Debian's. What it writes is in memory and gone at the end. What it prints appears here as well. Rejects when a
 * test fails.
 */
export async function runOnGuestMachine(test: MachineTest): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'guest-'));
  // As deep in the repository as the sources are, which look for `cluster.sh` from there.
  const programs = join(process.cwd(), 'dist/guest');
  mkdirSync(programs, { recursive: true });
  const linux = debianLinux();
  const { modules } = linux;
  const archive = join(folder, 'initrd');
  const socket = join(folder, 'files');
  const files = shareFiles(folder, socket);
  try {
    await bundleTest(test.file, join(programs, 'main.mjs'));
    copyFileSync(koffi(), join(programs, 'koffi.node'));
    const first = moduleFiles(linux).filter((file) => FIRST_MODULES.test(`/${file}`));
    const contents = new Map<string, string>([
      ['/init', INIT],
      ['/bin/busybox', BUSYBOX],
      ...first.map((file) => [join(modules.path, file), join(modules.folder, file)] as const),
    ]);
    writeFileSync(archive, archiveOf(contents));
    await eventually(() => {
      if (!existsSync(socket)) throw new Error('virtiofsd does not start');
    });
    return await boot({
      kernel: linux.image,
      archive,
      environment: {
        ...test.environment,
        GUEST_START: join(process.cwd(), STAGE),
        GUEST_MODULES: dirname(modules.folder),
        GUEST_TEST: join(programs, 'main.mjs'),
        GUEST_NODE: process.execPath,
      },
      memoryMb: MEMORY_MB,
      devices: [
        ...['-object', `memory-backend-memfd,id=memory,size=${MEMORY_MB}M,share=on`],
        ...['-numa', 'node,memdev=memory', '-chardev', `socket,id=files,path=${socket}`],
        ...['-device', 'vhost-user-fs-pci,chardev=files,tag=machine'],
      ],
      timeoutMs: test.timeoutMs,
      onOutput: (data) => process.stdout.write(data),
    });
  } finally {
    files.kill();
    rmSync(folder, { recursive: true });
    rmSync(programs, { recursive: true });
  }
}

/** In a mount namespace of its own, where all is read-only: the guest cannot change this machine. */
function shareFiles(folder: string, socket: string) {
  const share = join(folder, 'share');
  mkdirSync(share);
  const script = `mount --bind / "$1" && mount -o remount,bind,ro "$1" &&
    exec "$2" --socket-path="$3" -o source="$1" -o cache=always`;
  const args = ['--mount', 'sh', '-c', script, 'sh', share, virtiofsd() ?? '', socket];
  return spawn('unshare', args, { stdio: 'ignore' });
}

function virtiofsd(): string | undefined {
  return DAEMONS.find((path) => existsSync(path));
}
