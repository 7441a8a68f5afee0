// Whether two containers start the same process, which must not happen twice on one set of files.

/** As in Docker's container config. */
export interface Command {
  readonly entrypoint: readonly string[];
  readonly args: readonly string[];
}

/** These open their data directory whatever their arguments. Other programs may have a `migrate` mode. */
const SERVER =
  /^(postgres|postmaster|mysqld(_safe)?|mariadbd(-safe)?|mongod|(redis|valkey|keydb|rabbitmq|clickhouse|nats)-server|etcd|prometheus|elasticsearch|opensearch)$/;
const PRINTS_ONLY = /^(--help|--version|-V|-\?)$/;
/** Programs that go on to execute their arguments. */
const WRAPPER = /entrypoint|^(tini|docker-init|dumb-init|exec|--)$/;
const USER_SWITCH = /^(gosu|su-exec)$/;
const SHELL = /^(a|ba|da)?sh$/;
const PLAIN_SCRIPT = /^[\w ./:=,@%+-]+$/;

export function isSameCommand(a: Command, b: Command): boolean {
  const [one, other] = [wordsOf(a), wordsOf(b)];
  const isArgsOf = (words: readonly string[], { args }: Command) =>
    args.length > 0 && isEqual(words, unwrap(args));
  return (
    isEqual(one, other) ||
    isArgsOf(one, b) ||
    isArgsOf(other, a) ||
    startsSameServer(one, other) ||
    startsSameServer(other, one)
  );
}

/** Whether the command starts a well-known database server. */
export function isDataServer(command: Command): boolean {
  return isServer(wordsOf(command));
}

/** The entrypoints of these servers take leading options for the server's. */
function startsSameServer(server: readonly string[], other: readonly string[]): boolean {
  const [program = ''] = other;
  return (
    isServer(server) && !printsOnly(other) && (program === server[0] || program.startsWith('-'))
  );
}

function isServer(words: readonly string[]): boolean {
  return SERVER.test(words[0] ?? '') && !printsOnly(words);
}

function printsOnly(words: readonly string[]): boolean {
  return words.some((word) => PRINTS_ONLY.test(word));
}

function wordsOf({ entrypoint, args }: Command): readonly string[] {
  return unwrap([...entrypoint, ...args]);
}

/** The program that runs in the end, without its directory, and its arguments. */
function unwrap([path, ...rest]: readonly string[]): readonly string[] {
  if (path === undefined) return [];
  const program = path.startsWith('-') ? path : path.slice(path.lastIndexOf('/') + 1);
  const [first, script = ''] = rest;
  if (WRAPPER.test(program) && first !== undefined) return unwrap(rest);
  if (USER_SWITCH.test(program) && rest.length > 1) return unwrap(rest.slice(1));
  if (SHELL.test(program) && first === '-c' && rest.length === 2 && PLAIN_SCRIPT.test(script))
    return unwrap(script.trim().split(/ +/));
  return [program, ...rest];
}

function isEqual(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((word, index) => word === b[index]);
}
