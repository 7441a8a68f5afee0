import { renderTable } from '../../../swarmctl/output/table.ts';
import type { Figure } from './figures.ts';
import { growthOf, levelsOff } from './growth.ts';

interface Series extends Figure {
  readonly values: readonly number[];
}

/** The samples of a run, each by the number of deploys before it. */
export class History {
  readonly #samples = new Map<number, readonly Figure[]>();

  add(deploys: number, figures: readonly Figure[]): void {
    this.#samples.set(deploys, figures);
  }

  /** Each figure at every quarter of the run so far. */
  table(): string {
    const deploys = [...this.#samples.keys()];
    const columns = [...new Set([1, 2, 3, 4].map((n) => Math.ceil((n * deploys.length) / 4) - 1))];
    const rows = this.#series()
      .filter(({ values }) => Math.max(...values) >= 0.5)
      .map(({ name, values, tolerance }) => [
        name,
        ...[...columns.map((i) => values[i]!), Math.max(...values), growthOf(values)].map(rounded),
        `${tolerance ?? ''}`,
      ]);
    const times = columns.map((i) => `DEPLOY ${deploys[i] ?? 0}`);
    return renderTable(['FIGURE', ...times, 'PEAK', 'GROWTH', 'TOLERANCE'], rows);
  }

  /** A line for each figure that does not level off. */
  leaks(): string[] {
    return this.#series()
      .filter(({ values, tolerance }) => tolerance !== undefined && !levelsOff(values, tolerance))
      .filter(({ values, limit = 0 }) =>
        values.some((value) => value > limit || Number.isNaN(value)),
      )
      .map(({ name, values }) => `${name} does not level off: ${values.map(rounded).join(' ')}`);
  }

  #series(): Series[] {
    const samples = [...this.#samples.values()];
    const latest = new Map(samples.flat().map((figure) => [figure.name, figure]));
    return [...latest.values()]
      .sort((a, b) => a.name.localeCompare(b.name))
      .map((figure) => ({
        ...figure,
        values: samples.map(
          (sample) => sample.find(({ name }) => name === figure.name)?.value ?? 0,
        ),
      }));
  }
}

function rounded(value: number): string {
  return `${Math.round(value * 10) / 10}`;
}
