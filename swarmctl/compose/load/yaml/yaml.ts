/** Parses YAML into trees, expanding aliases and merge keys. */

import {
  type Alias,
  Composer,
  type CST,
  isAlias,
  isScalar,
  isSeq,
  LineCounter,
  type ParsedNode,
  Parser,
  type YAMLError,
  type YAMLMap,
} from 'yaml';
import { COMPOSE_LIMITS } from '../../../../common/limits/compose.ts';
import { type Budget, overLimit } from '../budget.ts';
import {
  errorAt,
  isList,
  isMapping,
  locationOf,
  type Position,
  type Scalar,
  type SourceFile,
  suggestion,
  type Tree,
} from '../tree.ts';
import { lenientLexer } from './lexer.ts';

const INTEGER = /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|0[0-7]*|[1-9]\d*)$/i;
const FLOAT = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i;
const NUMBER_LENGTH_MAX = 100;

/** The library's check for duplicate keys and its alias lookup are quadratic, so both are done here. */
const OPTIONS = { schema: 'failsafe', uniqueKeys: false, merge: false } as const;

/** One tree for each document that is not empty. */
export function parseYaml(name: string, text: string, budget: Budget): Tree[] {
  const file = { name, lines: new LineCounter() };
  budget.spend('characters', text.length, { file, offset: 0 });
  const expander = new Expander(file, budget);
  const trees: Tree[] = [];
  for (const { contents, errors, range } of new Composer(OPTIONS).compose(tokens(file, text))) {
    budget.spend('documents', 1, { file, offset: range[0] });
    // Compose accepts a comment right after a quote or a bracket.
    const error = errors.find(({ message }) => !message.startsWith('Comments must be separated'));
    if (error) throw syntaxError(file, text, error);
    const tree = contents && expander.expand(contents, 0);
    if (tree && tree.value !== null) trees.push(tree);
  }
  return trees;
}

function syntaxError(file: SourceFile, text: string, { pos: [offset], message }: YAMLError): Error {
  const [line = ''] = text.slice(text.lastIndexOf('\n', offset) + 1).split('\n', 1);
  const cause = line.includes('\u00A0') ? '; this line has a no-break space: retype it' : '';
  return errorAt({ file, offset }, `invalid YAML: ${message}${cause}`);
}

/** Checks the depth before the composer recurses. */
function* tokens(file: SourceFile, text: string): Generator<CST.Token> {
  const parser = new Parser(file.lines.addNewLine);
  file.lines.addNewLine(0);
  for (const lexeme of lenientLexer().lex(text)) {
    yield* parser.next(lexeme);
    if (parser.stack.length > COMPOSE_LIMITS.depth.max) {
      throw overLimit(COMPOSE_LIMITS.depth, parser.stack.length, { file, offset: parser.offset });
    }
  }
  yield* parser.end();
}

class Expander {
  readonly #file: SourceFile;
  readonly #budget: Budget;
  /** Undefined while the anchored value is being expanded. */
  readonly #anchors = new Map<string, Tree | undefined>();

  constructor(file: SourceFile, budget: Budget) {
    this.#file = file;
    this.#budget = budget;
  }

  expand(node: ParsedNode, depth: number, at = this.#positionOf(node)): Tree {
    if (isAlias(node)) return { ...this.#target(node, depth), at };
    this.#budget.spend('values', 1, at);
    if (node.anchor) this.#anchors.set(node.anchor, undefined);
    const tag = node.tag === '!reset' || node.tag === '!override' ? node.tag : undefined;
    let tree: Tree;
    if (isScalar(node)) {
      const text = String(node.value ?? '');
      const isTyped = node.tag ? /:(?:int|float|bool|null)$/.test(node.tag) : false;
      const isPlain = node.type === 'PLAIN' && (!node.tag || tag !== undefined);
      const value = isPlain || isTyped ? resolveScalar(text) : text;
      tree = { at, tag, value, spelling: typeof value === 'number' ? text : undefined };
    } else if (isSeq(node)) {
      tree = { at, tag, value: node.items.map((item) => this.expand(item, depth + 1)) };
    } else tree = { at, tag, value: this.#entries(node, depth + 1) };
    if (node.anchor) this.#anchors.set(node.anchor, tree);
    return tree;
  }

  #entries({ items }: YAMLMap.Parsed, depth: number): Map<string, Tree> {
    const own = new Map<string, Tree>();
    for (const { key, value } of items) {
      const at = this.#positionOf(key);
      const name = this.#keyOf(key, depth);
      const first = own.get(name);
      if (first) {
        const remedy = name === '<<' ? '; merge several mappings with "<<: [*a, *b]"' : '';
        throw errorAt(at, `key "${name}" is already defined at ${locationOf(first.at)}${remedy}`);
      }
      own.set(name, value ? this.expand(value, depth, at) : { at, value: null });
    }
    const merged = own.get('<<');
    if (!merged) return own;
    own.delete('<<');
    for (const source of isList(merged.value) ? merged.value : [merged]) {
      if (!isMapping(source.value)) throw errorAt(source.at, '"<<" needs a mapping to merge');
      for (const [name, entry] of source.value) if (!own.has(name)) own.set(name, entry);
    }
    return own;
  }

  #keyOf(key: ParsedNode, depth: number): string {
    const { value, at } = this.expand(key, depth);
    if (isList(value) || isMapping(value)) {
      throw errorAt(at, 'a key must be a string; quote a value that starts with "{" or "["');
    }
    if (typeof value !== 'string') throw errorAt(at, 'a key must be a string; quote it');
    return value;
  }

  #target(alias: Alias.Parsed, depth: number): Tree {
    const [name, at] = [alias.source, this.#positionOf(alias)];
    const target = this.#anchors.get(name);
    if (!target) {
      if (this.#anchors.has(name)) throw errorAt(at, `alias *${name} is inside its own anchor`);
      const hint = suggestion(name, this.#anchors.keys());
      throw errorAt(at, `alias *${name} has no anchor earlier in this file${hint}`);
    }
    this.#budget.spendTree(target, at);
    const total = depth + heightOf(target);
    if (total > COMPOSE_LIMITS.depth.max) throw overLimit(COMPOSE_LIMITS.depth, total, at);
    return target;
  }

  #positionOf(node: ParsedNode): Position {
    return { file: this.#file, offset: node.range[0] };
  }
}

function heightOf({ value }: Tree): number {
  if (!isList(value) && !isMapping(value)) return 0;
  let height = 0;
  for (const inner of value.values()) height = Math.max(height, heightOf(inner));
  return height + 1;
}

/**
 * The value of an unquoted scalar, as Compose reads it: YAML 1.2 (`no` and `22:22` are strings),
 * with the octal `0440` and the `1_000` of YAML 1.1.
 */
function resolveScalar(text: string): Scalar {
  if (/^(?:|~|null|Null|NULL)$/.test(text)) return null;
  if (/^(?:true|True|TRUE)$/.test(text)) return true;
  if (/^(?:false|False|FALSE)$/.test(text)) return false;
  if (!/^[-+.\d]/.test(text) || text.length > NUMBER_LENGTH_MAX) return text;
  const digits = text.replaceAll('_', '');
  const integer = parseInteger(digits);
  if (integer !== undefined) return integer;
  return FLOAT.test(digits) && Number.isFinite(Number(digits)) ? Number(digits) : text;
}

/** Undefined past 64 bits, where Compose reads a float. */
function parseInteger(text: string): number | bigint | undefined {
  const [, sign, digits] = INTEGER.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const magnitude = BigInt(digits.replace(/^0(?=\d)/, '0o'));
  if (magnitude >= 2n ** 64n) return undefined;
  const value = sign === '-' ? -magnitude : magnitude;
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}
