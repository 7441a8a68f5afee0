import {
  isMap,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type ParsedNode,
  Parser,
  parseDocument,
} from 'yaml';
import { errorMessage, SwarmError } from '../../common/errors.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type { DaemonOption } from './daemon-option.ts';

/** One value of an option, and where in the file it is. */
interface Value {
  readonly text: string;
  readonly at: number;
}

/**
 * Reads configuration files. Every value is the text that the file has: a label of 1.10 is not 1.1, and
 * what is checked is the same as on the command line.
 */
export class ConfigFile {
  readonly #path: string;
  readonly #text: string;
  readonly #lines = new LineCounter();

  constructor(file: { readonly path: string; readonly text: string }) {
    this.#path = file.path;
    this.#text = file.text;
  }

  /** What it says, by option. Throws SWM_INVALID_ARGUMENT for the first fault, with its place. */
  read(options: readonly DaemonOption[]): ReadonlyMap<DaemonOption, unknown> {
    this.#checkDepth();
    const { contents, errors, warnings } = parseDocument(this.#text, {
      schema: 'failsafe',
      stringKeys: true,
      prettyErrors: false,
      lineCounter: this.#lines,
    });
    const [broken] = [...errors, ...warnings];
    if (broken) throw this.#fault(broken.pos[0], broken.message);
    if (contents === null || (isScalar(contents) && contents.value === '')) return new Map();
    if (!isMap(contents)) throw this.#fault(contents.range[0], 'expected "name: value"');
    const found = new Map<DaemonOption, unknown>();
    for (const { key, value } of contents.items) {
      const option = options.find((one) => one.key === textOf(key));
      if (!option) throw this.#fault(key.range[0], unknown(textOf(key), options));
      found.set(option, this.#parse(option, this.#valuesOf(option, value ?? key)));
    }
    return found;
  }

  /** Before the document is composed, which recurses. */
  #checkDepth(): void {
    const parser = new Parser();
    for (const lexeme of new Lexer().lex(this.#text)) {
      Array.from(parser.next(lexeme));
      checkLimit(CONFIG_FILE_LIMITS.daemonFileDepth, this.#path, parser.stack.length);
    }
  }

  #parse(option: DaemonOption, values: readonly Value[]): unknown {
    const parse = option.parseArg as (text: string, before: unknown) => unknown;
    let parsed: unknown = option.isList ? [] : undefined;
    for (const { text, at } of values) {
      try {
        parsed = parse(text, parsed);
      } catch (error) {
        throw this.#fault(at, `${option.key}: ${errorMessage(error)}`);
      }
    }
    return parsed;
  }

  /** `{gpu: [a, b]}` stands for `[gpu=a, gpu=b]`. */
  #valuesOf(option: DaemonOption, node: ParsedNode): Value[] {
    if (!option.isPair || !isMap(node)) return this.#texts(option, node);
    return node.items.flatMap(({ key, value }) =>
      this.#texts(option, value ?? key).map(({ text, at }) => ({
        text: `${textOf(key)}=${text}`,
        at,
      })),
    );
  }

  #texts(option: DaemonOption, node: ParsedNode): Value[] {
    if (isScalar(node) && node.value !== '') return [{ text: textOf(node), at: node.range[0] }];
    if (option.isList && isSeq(node) && node.items.every((item) => isScalar(item))) {
      return node.items.map((item) => ({ text: textOf(item), at: item.range[0] }));
    }
    const right = `${option.isList ? 'a list' : 'one value'}, as in "${option.key}: ${option.example}"`;
    throw this.#fault(node.range[0], `${option.key} must be ${right}`);
  }

  #fault(at: number, message: string): SwarmError {
    const { line, col } = this.#lines.linePos(at);
    return new SwarmError('SWM_INVALID_ARGUMENT', `${this.#path}:${line}:${col}: ${message}`);
  }
}

function textOf(node: ParsedNode): string {
  return isScalar(node) ? String(node.value) : '';
}

function unknown(name: string, options: readonly DaemonOption[]): string {
  return `unknown option "${name}"; valid options are ${options.map(({ key }) => key).join(', ')}`;
}
