export type AddSample<Name> = (
  name: Name,
  labels: Readonly<Record<string, string>>,
  value: number,
) => void;

/** One scrape of a table of metrics. They are formatted here because prom-client cannot do that in time slices. */
export class Samples<Name extends string> {
  readonly #help: Readonly<Record<Name, string>>;
  readonly #lines: Record<string, string> = {};

  /** Names that end in `_total` are counters, the others gauges. */
  constructor(help: Readonly<Record<Name, string>>) {
    this.#help = help;
  }

  readonly add: AddSample<Name> = (name, labels, value) => {
    this.#lines[name] = `${this.#lines[name] ?? ''}${name}${formatLabels(labels)} ${value}\n`;
  };

  format(): string {
    const families = Object.entries(this.#help).map(([name, help]) => {
      const type = name.endsWith('_total') ? 'counter' : 'gauge';
      return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${this.#lines[name] ?? ''}`;
    });
    return families.join('\n');
  }
}

function formatLabels(labels: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(labels).map(
    ([key, value]) => `${key}="${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`,
  );
  return pairs.length > 0 ? `{${pairs.join(',')}}` : '';
}
