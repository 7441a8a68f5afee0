import type { OciSeccomp } from '../../../../common/docker/containers/seccomp-profile.ts';

export type FilterOf = (granted: readonly string[], arch: string) => OciSeccomp;

/** As Node names them. */
const ARCHITECTURES = ['x64', 'arm64', 'ppc64', 'riscv64', 's390x'];

/** Those that Docker's default profile asks about, and one that it does not. */
const CAPABILITIES = [
  'CAP_BPF',
  'CAP_CHOWN',
  'CAP_DAC_READ_SEARCH',
  'CAP_PERFMON',
  'CAP_SYS_ADMIN',
  'CAP_SYS_BOOT',
  'CAP_SYS_CHROOT',
  'CAP_SYS_MODULE',
  'CAP_SYS_NICE',
  'CAP_SYS_PACCT',
  'CAP_SYS_PTRACE',
  'CAP_SYS_RAWIO',
  'CAP_SYS_TIME',
  'CAP_SYS_TTY_CONFIG',
  'CAP_SYSLOG',
];

/**
 * One line for each of `calls`, with what a filter makes of it: without capabilities, then with each
 * that changes the answer. Where processors differ, each has its own part.
 */
export function verdictLines(filterOf: FilterOf, calls: readonly string[]): string[] {
  const columns = ARCHITECTURES.map((arch) => ({
    arch,
    bare: filterOf([], arch),
    with: CAPABILITIES.map((name) => ({ name, filter: filterOf([name], arch) })),
  }));
  const heads = columns.map(({ arch, bare }) => {
    const { architectures = [], defaultAction, defaultErrnoRet } = bare;
    return `# ${arch}: ${defaultAction} ${defaultErrnoRet} ${architectures.join(' ')}`.trim();
  });
  const lines = calls.map((call) => {
    const answers = columns.map(({ arch, bare, with: granted }) => {
      const usual = verdict(bare, call);
      const changed = granted.flatMap(({ name, filter }) => {
        const other = verdict(filter, call);
        return other === usual ? [] : [`${name} ${other}`];
      });
      return { arch, text: [usual, ...changed].join(', ') };
    });
    const [first] = answers;
    if (answers.every(({ text }) => text === first?.text)) return `${call}: ${first?.text}`;
    return `${call}: ${answers.map(({ arch, text }) => `[${arch}] ${text}`).join(' ')}`;
  });
  return [...heads, ...lines];
}

/** An unconditional rule says it all; those on arguments add up. */
function verdict({ syscalls }: OciSeccomp, call: string): string {
  const rules = syscalls.filter(({ names }) => names.includes(call));
  const plain = rules.filter(({ args }) => !args?.length);
  if (plain.length > 0) {
    return [...new Set(plain.map(({ action, errnoRet }) => answer(action, errnoRet)))].join('+');
  }
  const values = rules.flatMap(({ args = [] }) => args.flatMap(valuesOf));
  return values.length > 0 ? `allowed if ${[...new Set(values)].join(' or ')}` : 'refused';
}

function answer(action: string, errnoRet?: number): string {
  return action === 'SCMP_ACT_ALLOW' ? 'allowed' : `${action} ${errnoRet}`;
}

type Argument = NonNullable<OciSeccomp['syscalls'][number]['args']>[number];

function valuesOf({ index, op, value, valueTwo = 0 }: Argument): string[] {
  // "Below 3" is the same as 0, 1 or 2.
  if (op === 'SCMP_CMP_LT') {
    return Array.from({ length: value }, (_, one) => `arg${index}=${one}`);
  }
  if (op === 'SCMP_CMP_EQ') return [`arg${index}=${value}`];
  return [`${op}(arg${index}, ${value}, ${valueTwo})`];
}
