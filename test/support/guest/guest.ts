import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { errorMessage } from '../../../common/base/errors.ts';
import { nativeBeside } from '../../../packaging/bundle-options.ts';
import { kernelLacks } from '../skips.ts';
import { BUSYBOX } from '../tools.ts';
import { archiveOf } from './archive.ts';
import { boot, QEMU } from './boot.ts';
import { debianLinux, moduleFiles } from './linux.ts';

const INIT = 'test/support/guest/init';
const MEMORY_MB = 1024;

export interface GuestTest {
  /** Its entry point: all that it imports goes with it. */
  readonly file: string;
  /** Programs of this machine that it starts, besides those of busybox. */
  readonly programs: readonly string[];
  /** Variables of its environment: names and values without spaces. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

/** Why there can be no guest here, or false. The first call fetches a kernel. */
export function noGuest(): string | false {
  if (process.arch !== 'x64') return kernelLacks('x86-64 support, which the test VM requires');
  for (const program of [QEMU, 'busybox', 'apt-get', 'dpkg-deb']) {
    if (!pathOf(program)) return `a virtual machine takes ${program}, which is not installed`;
  }
  try {
    debianLinux();
    return false;
  } catch (error) {
    return `there is no kernel for a virtual machine: ${errorMessage(error)}`;
  }
}

/**
 * Runs a file of tests as root in a virtual machine with a kernel of Debian's, which has what the kernel of
 * this machine may lack. All is in memory: it has neither disk nor network. Rejects with what it wrote when
 * a test fails.
 */
export async function runInGuest(guest: GuestTest): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'guest-'));
  try {
    const linux = debianLinux();
    const archive = join(folder, 'initrd');
    const bundle = join(folder, 'main.mjs');
    await bundleTest(guest.file, bundle);
    const { modules } = linux;
    const files = new Map<string, string>([
      ['/init', INIT],
      ['/test/main.mjs', bundle],
      ['/test/koffi.node', koffi()],
      ...[process.execPath, BUSYBOX, ...guest.programs].flatMap(withLibraries),
      ...moduleFiles(linux).map(
        (file) => [join(modules.path, file), join(modules.folder, file)] as const,
      ),
    ]);
    writeFileSync(archive, archiveOf(files));
    const { environment = {}, timeoutMs } = guest;
    return await boot({
      kernel: linux.image,
      archive,
      environment,
      memoryMb: MEMORY_MB,
      timeoutMs,
    });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export async function bundleTest(file: string, outfile: string): Promise<void> {
  await build({
    entryPoints: [file],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    minifyWhitespace: true, // Where all is emulated, reading it takes long. Names stay.
    minifySyntax: true,
    external: ['*.node'],
    plugins: [nativeBeside((file) => `require('${file}')`)],
    banner: {
      js: "import { createRequire as _r } from 'node:module'; const require = _r(import.meta.url);",
    },
    logLevel: 'warning',
  });
}

export function koffi(): string {
  const require = createRequire(import.meta.url);
  const folder = dirname(require.resolve(`@koromix/koffi-linux-${process.arch}`));
  return join(folder, `linux_${process.arch}/koffi.node`);
}

/** A program where the guest looks for it, and the libraries that it is linked with. */
function withLibraries(program: string): (readonly [string, string])[] {
  const path = program.startsWith('/') ? program : pathOf(program);
  if (!path) throw new Error(`${program} is not installed`);
  const place = `/bin/${path.split('/').pop()}`;
  return [[place, path], ...librariesOf(path).map((library) => [library, library] as const)];
}

function librariesOf(path: string): string[] {
  try {
    const text = execFileSync('ldd', [path], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    return Array.from(text.matchAll(/(\/\S+) \(0x/g), ([, library = '']) => library);
  } catch {
    return []; // Linked with none.
  }
}

export function pathOf(program: string): string | undefined {
  try {
    return execFileSync('which', [program], { encoding: 'utf8', stdio: 'pipe' }).trim();
  } catch {
    return undefined;
  }
}
