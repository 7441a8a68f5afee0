import { cpus, loadavg, release } from 'node:os';
import Table from 'cli-table3';

/** One quantity, measured once or more often. */
export interface Figure {
  readonly what: string;
  readonly unit?: string;
  readonly samples: readonly number[];
  readonly better: 'lower' | 'higher';
  readonly target?: string | undefined;
}

export interface Measured {
  readonly name: string;
  readonly figures: readonly Figure[];
}

export const median = (samples: readonly number[]): number => quantile(samples, 0.5);

export function quantile(samples: readonly number[], q: number): number {
  const sorted = [...samples].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * q))] ?? Number.NaN;
}

/** A table with a row per figure and a column per side. Each further side has the ratio of the first to it. */
export function print(title: string, [ours, ...others]: readonly Measured[]): void {
  if (!ours) return;
  const head = ['', 'target', ours.name, ...others.flatMap(({ name }) => [name, 'ratio'])];
  const table = new Table({ head, style: { head: [], border: [] } });
  for (const figure of ours.figures) {
    const theirs = others.map(({ figures }) => figures.find(({ what }) => what === figure.what));
    table.push([
      figure.unit ? `${figure.what} (${figure.unit})` : figure.what,
      figure.target ?? '',
      show(figure),
      ...theirs.flatMap((other) => (other ? [show(other), ratioOf(figure, other)] : ['–', ''])),
    ]);
  }
  console.log(`\n${title}\n${table}\n${machine()}\n`);
}

/** Ours divided by theirs; marked where ours is the worse one. */
function ratioOf(ours: Figure, theirs: Figure): string {
  const ratio = median(ours.samples) / median(theirs.samples);
  if (!Number.isFinite(ratio)) return '';
  const isWorse = ours.better === 'lower' ? ratio > 1 : ratio < 1;
  return `${ratio.toFixed(2)}${isWorse ? ' !' : ''}`;
}

function show({ samples }: Figure): string {
  const middle = format(median(samples));
  if (samples.length === 1) return middle;
  return `${middle} (${format(Math.min(...samples))}–${format(Math.max(...samples))}, n=${samples.length})`;
}

function format(value: number): string {
  return value >= 1000 ? Math.round(value).toLocaleString('en') : value.toPrecision(3);
}

function machine(): string {
  const [cpu] = cpus();
  const load = loadavg()[0]?.toFixed(1);
  return `median (lowest–highest); ratio: first column ÷ this one, ! if worse\n${cpus().length} × ${cpu?.model.trim()}, Linux ${release()}, Node ${process.version}, load ${load}`;
}
