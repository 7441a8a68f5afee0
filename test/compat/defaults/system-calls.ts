import koffi from 'koffi';
import { type Call, type Instruction, runFilter } from './bpf.ts';

interface Family {
  readonly name: string;
  /** AUDIT_ARCH_…, as the kernel tells a filter. */
  readonly arch: number;
  /** As libseccomp has it, which gives x32 a number of its own. */
  readonly token?: number;
  /** Set in each number of a call. */
  readonly flag?: number;
}

/** Whose calls a kernel takes, by the name that Node has for the machine. */
const FAMILIES: Readonly<Record<string, readonly Family[]>> = {
  x64: [
    { name: 'x86_64', arch: 0xc000003e },
    { name: 'i386', arch: 0x40000003 },
    { name: 'x32', arch: 0xc000003e, token: 0x4000003e, flag: 0x40000000 },
  ],
  arm64: [
    { name: 'aarch64', arch: 0xc00000b7 },
    { name: 'arm', arch: 0x40000028 },
  ],
};

/** Beyond all that kernels have today. */
const NUMBERS = 1024;
const SECCOMP_RET_ALLOW = 0x7fff0000;

// runc brings it to every machine that has containers.
const libseccomp = koffi.load('libseccomp.so.2');
const resolve = libseccomp.func(
  'void *seccomp_syscall_resolve_num_arch(uint32_t arch, int number)',
);

export interface CallFreedom {
  readonly family: string;
  readonly call: string;
  /** Which of the arguments tried let the call through; `any` when it makes no difference. */
  readonly freedoms: readonly string[];
}

/** What `filter` lets through: every system call that the kernel takes, of each architecture. */
export function allowedCalls(
  filter: readonly Instruction[],
  samples: readonly bigint[],
  { x32 }: { readonly x32: boolean },
): CallFreedom[] {
  const families = FAMILIES[process.arch];
  if (!families) throw new Error(`the system calls of ${process.arch} are not known here`);
  const taken = families.filter(({ name }) => x32 || name !== 'x32');
  return taken.flatMap(({ name: family, arch, token = arch, flag = 0 }) =>
    Array.from({ length: NUMBERS }, (_, number) => ({
      family,
      call: nameOf(token, number | flag) ?? `${number}`,
      freedoms: freedomsOf(filter, { number: number | flag, arch, args: [] }, samples),
    })),
  );
}

/** Every number that a filter compares with, and its neighbours: where answers can change. */
export function samplesOf(...filters: readonly (readonly Instruction[])[]): bigint[] {
  const constants = new Set(filters.flatMap((filter) => filter.map(({ k }) => k)));
  const near = [...constants].flatMap((k) => [BigInt(k), BigInt(k) + 1n, BigInt(k) + (1n << 32n)]);
  const bits = Array.from({ length: 64 }, (_, bit) => 1n << BigInt(bit));
  return [...new Set([0n, ...near, ...bits])];
}

function freedomsOf(
  filter: readonly Instruction[],
  call: Call,
  samples: readonly bigint[],
): string[] {
  const allows = (args: readonly bigint[]) => {
    const { result, looked } = runFilter(filter, { ...call, args });
    return { allowed: result === SECCOMP_RET_ALLOW, looked };
  };
  const { allowed, looked } = allows([]);
  if (looked.size === 0) return allowed ? ['any'] : [];
  return [...looked].flatMap((index) =>
    samples
      .filter((value) => allows(Object.assign(Array(6).fill(0n), { [index]: value })).allowed)
      .map((value) => `argument ${index} = ${value}`),
  );
}

function nameOf(arch: number, number: number): string | undefined {
  const text = resolve(arch, number);
  return text ? koffi.decode(text, 'char', -1) : undefined;
}
