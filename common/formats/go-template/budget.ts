import type { Limit } from '../../limits/limit.ts';
import { TEMPLATE_LIMITS } from '../../limits/template.ts';
import { checkTemplateLimit } from './errors.ts';

export interface BudgetLimits {
  readonly steps: Limit;
  readonly characters: Limit;
}

/**
 * Bounds the CPU time and memory of parsing and rendering. Work is charged before it is done wherever
 * its result can be much larger than its input. Every method throws TemplateLimitError.
 */
export class Budget {
  readonly #limits: BudgetLimits;
  #steps = 0;
  #characters = 0;

  constructor(limits: BudgetLimits = TEMPLATE_LIMITS) {
    this.#limits = limits;
  }

  get stepsLeft(): number {
    return this.#limits.steps.max - this.#steps;
  }

  chargeSteps(count = 1): void {
    this.#steps += count;
    checkTemplateLimit(this.#limits.steps, 'evaluation', this.#steps);
  }

  chargeCharacters(count: number): void {
    this.#characters += count;
    checkTemplateLimit(this.#limits.characters, 'output', this.#characters);
  }

  /** Charges for reading all of a value. */
  chargeValue(value: unknown): void {
    this.chargeSteps();
    if (typeof value === 'string') this.chargeCharacters(value.length);
    else if (Array.isArray(value)) for (const item of value) this.chargeValue(item);
    else if (typeof value === 'object' && value !== null) {
      for (const [key, item] of Object.entries(value)) {
        this.chargeCharacters(key.length);
        this.chargeValue(item);
      }
    }
  }
}
