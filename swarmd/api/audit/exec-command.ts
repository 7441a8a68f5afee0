const MASK = '***';
const PROGRAM = /^[\w./+[-]{1,100}$/;
/** Lowercase only, so that a Base64 token that starts with a slash does not pass. */
const PATH = /^\/[a-z\d_./-]*$/;
const LONG_OPTION = /^--[a-z][a-z-]{0,40}(?==|$)/;
/** Short enough not to be `-pPASSWORD`. */
const SHORT_OPTIONS = /^-[a-zA-Z]{1,3}$/;
const CREDENTIAL_OPTION = /^--.*(pass|secret|token|key|auth)/;
const WORDS_MAX = 30;

/**
 * An exec's command for the audit log: the program, option names and absolute paths. No rule can
 * recognize a password (`redis-cli AUTH x`, `sh -c '…'`), so every other argument is masked.
 */
export function maskedCommand([program = '', ...args]: readonly string[]): string {
  const words = args.slice(0, WORDS_MAX).map((arg, i) => maskedArgument(arg, args[i - 1] ?? ''));
  const rest = args.length > WORDS_MAX ? ['…'] : [];
  return [PROGRAM.test(program) ? program : MASK, ...words, ...rest].join(' ');
}

function maskedArgument(arg: string, previous: string): string {
  if (CREDENTIAL_OPTION.test(previous) && !previous.includes('=')) return MASK;
  if (PATH.test(arg) || SHORT_OPTIONS.test(arg)) return arg;
  const [option] = LONG_OPTION.exec(arg) ?? [];
  if (option) return option === arg ? arg : `${option}=${MASK}`;
  return MASK;
}
