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
import { errorMessage, invalid, type SwarmError } from '../../common/base/errors.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type { DaemonOption } from './daemon-option.ts';

const CURLY_QUOTED = /^[\u2018\u2019\u201c-\u201e]|[\u2018\u2019\u201c\u201d]$/;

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
      found.set(option, this.#parse(option, this.#valuesOf(option, key, value)));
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
        if (CURLY_QUOTED.test(text)) throw new Error('Replace the curly quotes with ".');
        parsed = parse(text, parsed);
      } catch (error) {
        throw this.#fault(at, `${option.key}: ${errorMessage(error)}`);
      }
    }
    return parsed;
  }

  /** `{gpu: [a, b]}` stands for `[gpu=a, gpu=b]`. */
  #valuesOf(option: DaemonOption, name: ParsedNode, node: ParsedNode | null): Value[] {
    if (!node) throw this.#withoutValue(name);
    // Nothing is left of a list whose items are all commented out.
    if (option.isList && isNull(node)) return [];
    if (!option.isPair) return this.#texts(option, node);
    if (!isMap(node)) return this.#pairs(option, node);
    return node.items.flatMap(({ key, value }) => {
      if (!value) throw this.#withoutValue(key);
      const values = this.#texts(option, value);
      return values.map(({ text, at }) => ({ text: `${textOf(key)}=${text}`, at }));
    });
  }

  /** Unquoted, `a=1,b=2` may be two pairs or one whose value has a comma. */
  #pairs(option: DaemonOption, node: ParsedNode): Value[] {
    if (isScalar(node) && node.type === 'PLAIN' && /=.*[,\s][\w.-]+=/.test(textOf(node))) {
      const remedy = 'write [a=1, b=2] for several, or quote a single one';
      throw this.#fault(node.range[0], `${option.key} looks like several pairs: ${remedy}`);
    }
    return this.#texts(option, node);
  }

  /** YAML reads `{rack:a12}` as a key without a value. */
  #withoutValue(key: ParsedNode): SwarmError {
    const remedy = 'write "name: value", with a space after the colon';
    return this.#fault(key.range[0], `"${textOf(key)}" has no value: ${remedy}`);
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
    return invalid(`${this.#path}:${line}:${col}: ${message}`);
  }
}

function textOf(node: ParsedNode): string {
  return isScalar(node) ? String(node.value) : '';
}

function isNull(node: ParsedNode): boolean {
  return isScalar(node) && node.type === 'PLAIN' && /^(|~|null)$/i.test(textOf(node));
}

function unknown(name: string, options: readonly DaemonOption[]): string {
  return `unknown option "${name}"; valid options are ${options.map(({ key }) => key).join(', ')}`;
}
