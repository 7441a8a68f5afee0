import { spawn } from 'node:child_process';

export const QEMU = 'qemu-system-x86_64';
/** What `init` writes when the tests are over. */
const EXIT = /^guest: exit (\d+)/m;
/** Translated code: what does not fit is translated again. */
const CODE_MB = 1024;
/**
 * With a thread for each CPU, QEMU 7.2 can crash a kernel that patches its own code ("Oops: int3"), as
 * the first CPU limit of a cgroup makes it do. A guest that runs for long therefore takes `single`.
 */
export function emulation(thread: 'multi' | 'single'): string[] {
  return ['-accel', `tcg,thread=${thread},tb-size=${CODE_MB}`, '-cpu', 'max', '-smp', '2'];
}

export interface Boot {
  readonly kernel: string;
  /** The first file system, with `/init`. */
  readonly archive: string;
  /** Variables for `init`: names and values without spaces. */
  readonly environment: Readonly<Record<string, string>>;
  readonly memoryMb: number;
  /** Further arguments of QEMU. */
  readonly devices?: readonly string[];
  readonly timeoutMs: number;
  /** Hears what the guest writes, as it does. */
  readonly onOutput?: (data: Buffer) => void;
}

/**
 * Runs a virtual machine until it switches itself off, and resolves with what it wrote. Rejects with that when its
 * tests failed, or did not come to an end. Emulated: to depend on KVM would leave out most machines that tests run on.
 */
export async function boot(options: Boot): Promise<string> {
  const output = await run(options);
  const [, code] = EXIT.exec(output) ?? [];
  if (code !== '0') throw new Error(`the tests in the guest failed:\n${output}`);
  return output;
}

function run({ devices = [], onOutput, timeoutMs, ...options }: Boot): Promise<string> {
  const { kernel, archive, environment, memoryMb } = options;
  // The kernel gives parameters that it does not know to `init` as variables.
  const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  // Nobody attacks it, and protection against that costs twice where all is emulated.
  const parameters = [
    'console=ttyS0',
    'quiet',
    'panic=-1',
    // The self-tests of ciphers can hang an emulated boot.
    'cryptomgr.notests',
    'mitigations=off',
    'no_timer_check',
    ...variables,
  ];
  const child = spawn(QEMU, [
    ...emulation('multi'),
    ...['-m', String(memoryMb), '-kernel', kernel, '-initrd', archive],
    ...['-append', parameters.join(' '), '-nodefaults', '-nographic', '-serial', 'stdio'],
    ...['-no-reboot', ...devices],
  ]);
  const output: Buffer[] = [];
  const hear = (data: Buffer) => {
    output.push(data);
    onOutput?.(data);
  };
  child.stdout.on('data', hear);
  child.stderr.on('data', hear);
  const timer = setTimeout(() => {
    hear(Buffer.from(`\nswitched off after ${timeoutMs} ms`));
    child.kill('SIGKILL');
  }, timeoutMs);
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', () => {
      clearTimeout(timer);
      resolve(Buffer.concat(output).toString('utf8').replaceAll('\r', ''));
    });
  });
}
