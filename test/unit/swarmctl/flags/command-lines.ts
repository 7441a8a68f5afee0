/** Generates command lines in every spelling that pflag has. */
import fc from '../../../support/fast-check.ts';

export interface CommandSample {
  readonly command: string;
  /** Values by a flag's names. A flag without values is a switch. */
  readonly flags: Readonly<Record<string, readonly string[]>>;
  readonly operands: readonly string[];
  /** Words after the operands belong to the container's command. */
  readonly passesThrough?: boolean;
}

const BOOLEANS = ['', '', '', '=true', '=false', '=1', '=0', '=T', '=F'];
const LOOKALIKES = ['-e', '--', '-H=x', '--help', '-it', '', 'a'];

export function spellings(name: string, value: string): string[][] {
  const isAttachable = !name.startsWith('--') && value !== '';
  return [[name, value], [`${name}=${value}`], ...(isAttachable ? [[name + value]] : [])];
}

export function commandLines(sample: CommandSample): fc.Arbitrary<string[]> {
  const { command, operands, passesThrough } = sample;
  const flags = fc
    .array(flagWords(sample), { minLength: 2, maxLength: 6 })
    .map((all) => all.flat());
  const tail = passesThrough ? fc.array(fc.constantFrom(...LOOKALIKES), { maxLength: 3 }) : flags;
  return fc.tuple(flags, fc.boolean(), tail).map(([before, isTerminated, after]) => {
    const start = [...command.split(' '), ...before];
    if (!isTerminated) return [...start, ...operands, ...after];
    return [...start, '--', ...operands, ...(passesThrough ? after : [])];
  });
}

/** One flag. A short one may end a cluster of switches. */
function flagWords({ flags }: CommandSample): fc.Arbitrary<string[]> {
  const named = Object.entries(flags).flatMap(([names, values]) =>
    names.split(' ').map((name) => ({ name, values })),
  );
  const letters = named.flatMap(({ name, values }) =>
    name.length === 2 && values.length === 0 ? name.slice(1) : [],
  );
  const forms = named.map(({ name, values }) =>
    values.length === 0
      ? BOOLEANS.map((suffix) => [name + suffix])
      : values.flatMap((value) => spellings(name, value)),
  );
  return fc
    .tuple(fc.oneof(...forms.map((all) => fc.constantFrom(...all))), fc.shuffledSubarray(letters))
    .map(([[first = '', ...rest], cluster]) => [
      first.replace(/^-(?!-)/, `-${cluster.join('')}`),
      ...rest,
    ]);
}
