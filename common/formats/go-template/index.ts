import { Budget } from './budget.ts';
import { Evaluation, type TemplateInit } from './evaluation.ts';
import { type Node, parseTemplate } from './parser.ts';

export { Budget } from './budget.ts';
export { TemplateError, TemplateLimitError } from './errors.ts';
export { joinItems, memberOf, type TemplateFunction } from './functions.ts';

/**
 * Go's text/template, as far as format strings and service specs use it: fields, variables,
 * literals, functions, pipes, parentheses, `if`, `range`, `with`, comments and trim markers.
 */
export class Template {
  readonly #nodes: readonly Node[];
  readonly #init: TemplateInit;

  /** Throws TemplateError when `source` is no template, or is over a limit. */
  constructor(source: string, init: TemplateInit = {}, budget = new Budget()) {
    this.#nodes = parseTemplate(source, budget);
    this.#init = init;
  }

  /** Throws TemplateError when a field or function does not exist, or the budget is used up. */
  render(data: unknown, budget = new Budget()): string {
    return new Evaluation(this.#init, budget).render(this.#nodes, data);
  }
}
