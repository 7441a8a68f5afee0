import type {
  OciSeccomp,
  SeccompProfile,
  SeccompRule,
} from '../../../common/docker/containers/seccomp-profile.ts';

export interface SeccompMachine {
  /** As Node names it: x64, arm64, … */
  readonly arch: string;
  /** The kernel's release: 6.1.0-13-amd64 */
  readonly kernel: string;
  /** False where the kernel takes no calls of x32 (64-bit registers, 32-bit pointers). */
  readonly x32: boolean;
}

/** By Node's name: Docker's, and that of the OCI specification. */
const ARCHITECTURES: Readonly<Record<string, readonly [string, string]>> = {
  x64: ['amd64', 'SCMP_ARCH_X86_64'],
  ia32: ['x86', 'SCMP_ARCH_X86'],
  arm64: ['arm64', 'SCMP_ARCH_AARCH64'],
  arm: ['arm', 'SCMP_ARCH_ARM'],
  loong64: ['loongarch64', 'SCMP_ARCH_LOONGARCH64'],
  mipsel: ['mipsel', 'SCMP_ARCH_MIPSEL'],
  ppc64: ['ppc64le', 'SCMP_ARCH_PPC64LE'],
  riscv64: ['riscv64', 'SCMP_ARCH_RISCV64'],
  s390x: ['s390x', 'SCMP_ARCH_S390X'],
};

/** What of `profile` holds for a container with the capabilities `granted` on this machine. */
export function compileSeccomp(
  profile: SeccompProfile,
  granted: readonly string[],
  machine: SeccompMachine,
): OciSeccomp {
  const { archMap = [], architectures, syscalls, ...common } = profile;
  const [arch, native] = ARCHITECTURES[machine.arch] ?? ['', ''];
  const family = archMap.find(({ architecture }) => architecture === native);
  const mapped = family ? [native, ...family.subArchitectures] : [];
  // runc builds the filter at each start, and each architecture costs it a third of that time.
  const all = architectures ?? mapped.filter((name) => machine.x32 || name !== 'SCMP_ARCH_X32');
  const holds = ({ includes = {}, excludes = {} }: SeccompRule) => {
    const { caps, arches, minKernel } = includes;
    if (arches?.length && !arches.includes(arch)) return false;
    if (caps?.some((name) => !granted.includes(name))) return false;
    if (minKernel && !isKernelAtLeast(machine.kernel, minKernel)) return false;
    if (excludes.arches?.includes(arch)) return false;
    if (excludes.caps?.some((name) => granted.includes(name))) return false;
    return !(excludes.minKernel && isKernelAtLeast(machine.kernel, excludes.minKernel));
  };
  return {
    ...common,
    ...(all.length > 0 ? { architectures: all } : {}),
    syscalls: syscalls.filter(holds).map(({ includes: _, excludes: __, ...rule }) => rule),
  };
}

/** Compares `6.1.0-13-amd64` with `5.12`. */
export function isKernelAtLeast(release: string, wanted: string): boolean {
  const [major = 0, minor = 0] = release.split(/[.-]/).map(Number);
  const [wantedMajor = 0, wantedMinor = 0] = wanted.split('.').map(Number);
  return major > wantedMajor || (major === wantedMajor && minor >= wantedMinor);
}
