import type { Figure, Measured } from './report.ts';

/** Measures once; `index` counts from 0. */
export type Round = (index: number) => Promise<Figure[]>;

/** One column of a comparison. */
export interface Side {
  readonly name: string;
  readonly round: Round;
}

/**
 * Runs one round of each side in turn, `rounds` times, so that a drift of the machine's speed affects
 * all sides alike. Every other pass is in reverse order: no side always follows the same one.
 */
export async function alternate(sides: readonly Side[], rounds: number): Promise<Measured[]> {
  const results = sides.map((side) => ({ side, figures: [] as Figure[] }));
  for (let index = 0; index < rounds; index++) {
    for (const { side, figures } of index % 2 === 0 ? results : [...results].reverse()) {
      figures.push(...(await side.round(index)));
    }
  }
  return results.map(({ side, figures }) => ({ name: side.name, figures: merge(figures) }));
}

/** Runs the rounds of all sides at the same time; for sides that leave the machine idle. */
export async function together(sides: readonly Side[], rounds: number): Promise<Measured[]> {
  return (await Promise.all(sides.map((side) => alternate([side], rounds)))).flat();
}

/** Joins the samples of figures with the same name. */
function merge(figures: readonly Figure[]): Figure[] {
  const merged = new Map<string, Figure>();
  for (const figure of figures) {
    const earlier = merged.get(figure.what)?.samples ?? [];
    merged.set(figure.what, { ...figure, samples: [...earlier, ...figure.samples] });
  }
  return [...merged.values()];
}
