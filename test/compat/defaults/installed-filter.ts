import koffi from 'koffi';
import type { Instruction } from './bpf.ts';

const PTRACE_DETACH = 17;
const PTRACE_SEIZE = 0x4206;
const PTRACE_INTERRUPT = 0x4207;
const PTRACE_SECCOMP_GET_FILTER = 0x420c;
const WAIT_FOR_ANY_THREAD = 0x40000000;
const INSTRUCTION_BYTES = 8;

const libc = koffi.load(null as unknown as string);
const ptraceCall = libc.func('long ptrace(long request, int pid, uintptr_t address, void *data)');
const waitpid = libc.func('int waitpid(int pid, void *status, int options)');

/** The seccomp filters that the kernel applies to a process; needs root, and a kernel that tells. */
export function installedFilters(pid: number): Instruction[][] {
  ptrace(PTRACE_SEIZE, pid);
  try {
    ptrace(PTRACE_INTERRUPT, pid);
    waitpid(pid, Buffer.alloc(4), WAIT_FOR_ANY_THREAD);
    const filters: Instruction[][] = [];
    for (let index = 0; ; index++) {
      const length = Number(ptraceCall(PTRACE_SECCOMP_GET_FILTER, pid, index, null));
      // EINVAL is said of a process without any, ENOENT after the last one.
      const { EINVAL, ENOENT } = koffi.os.errno;
      if (length < 0 && [EINVAL, ENOENT].includes(koffi.errno())) return filters;
      if (length < 0) throw new Error(`reading a seccomp filter: errno ${koffi.errno()}`);
      const program = Buffer.alloc(length * INSTRUCTION_BYTES);
      ptrace(PTRACE_SECCOMP_GET_FILTER, pid, index, program);
      filters.push(instructionsOf(program));
    }
  } finally {
    ptrace(PTRACE_DETACH, pid);
  }
}

function ptrace(request: number, pid: number, address = 0, data: Buffer | null = null): void {
  if (Number(ptraceCall(request, pid, address, data)) >= 0) return;
  throw new Error(`ptrace request ${request} of process ${pid}: errno ${koffi.errno()}`);
}

/** struct sock_filter */
function instructionsOf(program: Buffer): Instruction[] {
  return Array.from({ length: program.length / INSTRUCTION_BYTES }, (_, index) => {
    const at = index * INSTRUCTION_BYTES;
    return {
      code: program.readUInt16LE(at),
      jt: program.readUInt8(at + 2),
      jf: program.readUInt8(at + 3),
      k: program.readUInt32LE(at + 4),
    };
  });
}
