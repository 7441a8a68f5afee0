import type { Budget } from './budget.ts';
import { TemplateError } from './errors.ts';
import {
  builtins,
  formatValue,
  isTrue,
  memberOf,
  SHALLOW_ARGUMENTS,
  type TemplateFunction,
} from './functions.ts';
import type { Call, Node, Operand, Pipeline } from './parser.ts';

export interface TemplateInit {
  readonly functions?: Readonly<Record<string, TemplateFunction>>;
  /** What a field that does not exist is: an error (the default), or Go's `<no value>`. */
  readonly missing?: 'error' | 'no value';
}

const NO_VALUE = '<no value>';

/** One rendering of a parsed template, within a budget. */
export class Evaluation {
  readonly #functions: Readonly<Record<string, TemplateFunction>>;
  readonly #missing: 'error' | 'no value';
  readonly #budget: Budget;

  constructor(init: TemplateInit, budget: Budget) {
    this.#functions = { ...builtins(budget), ...init.functions };
    this.#missing = init.missing ?? 'error';
    this.#budget = budget;
  }

  render(nodes: readonly Node[], data: unknown): string {
    return this.#list(nodes, { dot: data, variables: new Map([['$', data]]) });
  }

  #list(nodes: readonly Node[], scope: Scope): string {
    this.#budget.chargeSteps(scope.variables.size);
    const inner: Scope = { dot: scope.dot, variables: new Map(scope.variables) };
    // Concatenation, unlike `join`, does not copy the output again at each level.
    return nodes.reduce((output, node) => output + this.#node(node, inner), '');
  }

  #node(node: Node, scope: Scope): string {
    if (node.type === 'text') {
      this.#budget.chargeValue(node.text);
      return node.text;
    }
    const value = this.#pipeline(node.pipeline, scope);
    if (node.type === 'range') return this.#range(node, value, scope);
    this.#declare(node.pipeline, value, scope);
    if (node.type === 'print') return this.#print(node.pipeline, value);
    if (!isTrue(value, this.#budget)) return this.#list(node.otherwise, scope);
    const dot = node.type === 'with' ? value : scope.dot;
    return this.#list(node.body, { dot, variables: scope.variables });
  }

  #print(pipeline: Pipeline, value: unknown): string {
    if (pipeline.declares.length > 0) return '';
    this.#budget.chargeValue(value);
    return value === undefined ? NO_VALUE : formatValue(value);
  }

  #declare(pipeline: Pipeline, value: unknown, scope: Scope): void {
    const [name] = pipeline.declares;
    if (name !== undefined) scope.variables.set(name, value);
  }

  #range(node: Exclude<Node, { type: 'text' | 'print' }>, value: unknown, scope: Scope): string {
    const items = entriesOf(value);
    this.#budget.chargeSteps(items.length);
    if (items.length === 0) return this.#list(node.otherwise, scope);
    const names = node.pipeline.declares;
    return items
      .map(([key, item]) => {
        const variables = new Map(scope.variables);
        if (names.length === 1) variables.set(names[0] as string, item);
        if (names.length === 2) {
          variables.set(names[0] as string, key).set(names[1] as string, item);
        }
        return this.#list(node.body, { dot: item, variables });
      })
      .reduce((output, text) => output + text, '');
  }

  #pipeline(pipeline: Pipeline, scope: Scope): unknown {
    return pipeline.calls.reduce<unknown[]>(
      (piped, call) => [this.#call(call, piped, scope)],
      [],
    )[0];
  }

  #call(call: Call, piped: readonly unknown[], scope: Scope): unknown {
    if (call.type === 'operand') {
      if (piped.length > 0) throw new TemplateError('only a function can take a piped value');
      return this.#operand(call.operand, scope);
    }
    const run = memberOf(this.#functions, call.name) as TemplateFunction | undefined;
    if (!run) throw new TemplateError(`function "${call.name}" not defined`);
    const args = [...call.args.map((arg) => this.#operand(arg, scope)), ...piped];
    // With its arguments paid for, a function that is linear in them needs no budget of its own.
    this.#budget.chargeValue(args.slice(SHALLOW_ARGUMENTS[call.name] ?? 0));
    const result = run(...args);
    if (typeof result === 'string') this.#budget.chargeCharacters(result.length);
    return result;
  }

  #operand(operand: Operand, scope: Scope): unknown {
    this.#budget.chargeSteps();
    switch (operand.type) {
      case 'literal':
        return operand.value;
      case 'field':
        return this.#follow(scope.dot, operand.path);
      case 'variable': {
        if (!scope.variables.has(operand.name)) {
          throw new TemplateError(`undefined variable "${operand.name}"`);
        }
        return this.#follow(scope.variables.get(operand.name), operand.path);
      }
      case 'nested':
        return this.#follow(this.#pipeline(operand.pipeline, scope), operand.path);
    }
  }

  #follow(start: unknown, path: readonly string[]): unknown {
    this.#budget.chargeSteps(path.length);
    let value = start;
    for (const name of path) {
      const known = typeof value === 'object' && value !== null && Object.hasOwn(value, name);
      if (!known && this.#missing === 'error') {
        throw new TemplateError(`there is no field "${name}" in ".${path.join('.')}"`);
      }
      value = known ? (value as Record<string, unknown>)[name] : undefined;
    }
    return typeof value === 'function' ? value.call(start) : value;
  }
}

interface Scope {
  readonly dot: unknown;
  readonly variables: Map<string, unknown>;
}

/** Maps are walked in the order of their keys, as in Go. */
function entriesOf(value: unknown): [unknown, unknown][] {
  if (Array.isArray(value)) return value.map((item, index) => [index, item]);
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
}
