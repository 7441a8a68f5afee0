/** The version of an installed program. One that cannot be read is 0.0.0. */
export class ToolVersion {
  readonly #numbers: readonly number[];

  /** `output` is that of `--version`. */
  constructor(output: string) {
    this.#numbers = numbersIn(output);
  }

  /** False also for a build from source without a version stamp. */
  get isKnown(): boolean {
    return this.#numbers.some((number) => number > 0);
  }

  isAtLeast(version: string): boolean {
    const differences = numbersIn(version).map((number, at) => (this.#numbers[at] ?? 0) - number);
    return (differences.find((difference) => difference !== 0) ?? 0) >= 0;
  }

  /** Whether both have the same major and minor number. */
  isOnBranchOf(version: string): boolean {
    return numbersIn(version).every((number, at) => at === 2 || number === this.#numbers[at]);
  }

  toString(): string {
    return this.#numbers.join('.');
  }
}

function numbersIn(text: string): number[] {
  const [, major = 0, minor = 0, patch = 0] = /(\d+)\.(\d+)(?:\.(\d+))?/.exec(text) ?? [];
  return [major, minor, patch].map(Number);
}
