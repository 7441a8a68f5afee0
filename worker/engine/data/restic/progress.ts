import type { JobOptions } from '../../../../common/data/backups/snapshot.ts';

type Report = JobOptions['onProgress'];

export function sumOf<K extends string>(items: readonly Record<K, number>[], key: K): number {
  return items.reduce((sum, item) => sum + item[key], 0);
}

/** Adds up the progress of a group's volumes. restic's totals replace the estimates. */
export class GroupProgress {
  readonly #parts: { bytes: number; totalBytes: number }[];
  readonly #report: Report;

  constructor(estimates: readonly { readonly bytes: number }[], report: Report) {
    this.#parts = estimates.map(({ bytes }) => ({ bytes: 0, totalBytes: bytes }));
    this.#report = report;
    this.#publish();
  }

  of(index: number): Report {
    return (progress) => {
      this.#parts[index] = progress;
      this.#publish();
    };
  }

  #publish(): void {
    const bytes = sumOf(this.#parts, 'bytes');
    this.#report({ step: 'transfer', bytes, totalBytes: sumOf(this.#parts, 'totalBytes') });
  }
}
