/** The command-line syntax of Go's pflag, which `docker` and `dockerd` use. */

export interface Grammar<Flag> {
  /** Looks up `-x` or `--name`. */
  find(name: string): Flag | undefined;
  /** A switch needs no value, so more flags may follow it in a cluster such as `-it`. */
  isSwitch(flag: Flag): boolean;
  /** Whether a switch takes the next word as its value, which it never does in pflag. */
  takesWord(flag: Flag, word: string): boolean;
  /** False if the first operand ends the flags. */
  readonly isInterspersed: boolean;
}

export type Token<Flag> =
  /** Without a value, it is a bare switch, or the command line ended too early. */
  | { readonly kind: 'flag'; readonly flag: Flag; readonly value: string | undefined }
  | { readonly kind: 'unknown'; readonly name: string }
  | { readonly kind: 'operands'; readonly words: readonly string[] };

/** Unlike in pflag, a negative number is an operand, unless it is a flag such as `-6`. */
const FLAG = /^-(?!$|\d*\.?\d+$)/;

export function* tokenize<Flag>(
  argv: readonly string[],
  grammar: Grammar<Flag>,
): Generator<Token<Flag>> {
  for (let at = 0; at < argv.length; at += 1) {
    const word = argv[at] as string;
    const isOperand = !FLAG.test(word) && !grammar.find(word);
    if (word === '--' || (isOperand && !grammar.isInterspersed)) {
      yield { kind: 'operands', words: argv.slice(isOperand ? at : at + 1) };
      return;
    }
    if (isOperand) {
      yield { kind: 'operands', words: [word] };
      continue;
    }
    const tokens = word.startsWith('--') ? [longFlag(word, grammar)] : cluster(word, grammar);
    const last = tokens.pop() as Token<Flag>;
    yield* tokens;
    const next = argv[at + 1];
    const isOpen = last.kind === 'flag' && last.value === undefined && next !== undefined;
    if (isOpen && (!grammar.isSwitch(last.flag) || grammar.takesWord(last.flag, next))) {
      at += 1;
      yield { ...last, value: next };
    } else yield last;
  }
}

function longFlag<Flag>(word: string, grammar: Grammar<Flag>): Token<Flag> {
  const equals = word.indexOf('=', 3);
  const name = equals < 0 ? word : word.slice(0, equals);
  const flag = grammar.find(name);
  if (!flag) return { kind: 'unknown', name };
  return { kind: 'flag', flag, value: equals < 0 ? undefined : word.slice(equals + 1) };
}

/** `-abc`, `-abcVALUE` or `-abc=VALUE`. As in pflag, the value of `-c=` is `=`. */
function cluster<Flag>(word: string, grammar: Grammar<Flag>): Token<Flag>[] {
  const tokens: Token<Flag>[] = [];
  for (let at = 1; at < word.length; at += 1) {
    const name = `-${word[at]}`;
    const flag = grammar.find(name);
    if (!flag) return [...tokens, { kind: 'unknown', name }];
    const rest = word.slice(at + 1);
    if (/^=./s.test(rest)) return [...tokens, { kind: 'flag', flag, value: rest.slice(1) }];
    if (rest && !grammar.isSwitch(flag)) return [...tokens, { kind: 'flag', flag, value: rest }];
    tokens.push({ kind: 'flag', flag, value: undefined });
  }
  return tokens;
}
