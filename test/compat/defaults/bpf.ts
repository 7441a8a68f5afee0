/** One instruction of a classic BPF program, as in linux/filter.h. */
export interface Instruction {
  readonly code: number;
  readonly jt: number;
  readonly jf: number;
  readonly k: number;
}

/** What a filter is asked about: struct seccomp_data, without the instruction pointer. */
export interface Call {
  readonly number: number;
  /** AUDIT_ARCH_… */
  readonly arch: number;
  readonly args: readonly bigint[];
}

export interface Ruling {
  /** SECCOMP_RET_… with its data. */
  readonly result: number;
  /** The arguments that the filter looked at on its way. */
  readonly looked: ReadonlySet<number>;
}

const ARGS_OFFSET = 16;

/** Runs a seccomp filter as the kernel does. Throws for an instruction that such filters lack. */
export function runFilter(program: readonly Instruction[], call: Call): Ruling {
  const looked = new Set<number>();
  let accumulator = 0;
  for (let at = 0; at < program.length; at++) {
    const { code, jt, jf, k } = program[at] as Instruction;
    const branch = (holds: boolean) => {
      at += holds ? jt : jf;
    };
    switch (code) {
      case 0x20: // ld [k]
        accumulator = wordAt(call, k);
        if (k >= ARGS_OFFSET) looked.add((k - ARGS_OFFSET) >> 3);
        break;
      case 0x54: // and #k
        accumulator = (accumulator & k) >>> 0;
        break;
      case 0x05: // ja
        at += k;
        break;
      case 0x15:
        branch(accumulator === k);
        break;
      case 0x25:
        branch(accumulator > k);
        break;
      case 0x35:
        branch(accumulator >= k);
        break;
      case 0x45:
        branch((accumulator & k) !== 0);
        break;
      case 0x06: // ret #k
        return { result: k, looked };
      default:
        throw new Error(`instruction ${at} has the unknown code 0x${code.toString(16)}`);
    }
  }
  throw new Error('the filter ends without an answer');
}

function wordAt({ number, arch, args }: Call, offset: number): number {
  if (offset === 0) return number >>> 0;
  if (offset === 4) return arch >>> 0;
  const value = args[(offset - ARGS_OFFSET) >> 3] ?? 0n;
  return Number((offset & 4 ? value >> 32n : value) & 0xffffffffn);
}
