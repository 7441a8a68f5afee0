import type { Row } from './compare.ts';

/** Markdown: a line for each topic, then the rows that differ; with `all`, every row. */
export function table(rows: readonly Row[], { all }: { all: boolean }): string[] {
  const topics = [...new Set(rows.map(({ topic }) => topic))];
  const count = (topic: string, verdict: Row['verdict']) =>
    `${rows.filter((row) => row.topic === topic && row.verdict === verdict).length}`;
  const shown = all ? rows : rows.filter(({ verdict }) => verdict !== 'same');
  return [
    ...lines(
      ['what', 'the same', 'ours is stronger', 'ours is weaker'],
      [
        ...topics.map((topic) => [
          topic,
          ...(['same', 'stronger', 'weaker'] as const).map((verdict) => count(topic, verdict)),
        ]),
      ],
    ),
    '',
    ...lines(
      ['what', 'ours may', 'theirs may', 'ours is'],
      [
        ...shown.map(({ topic, item, ours, theirs, verdict }) => {
          return [`${topic}: ${item}`, ours, theirs, verdict];
        }),
      ],
    ),
  ];
}

function lines(heads: readonly string[], rows: readonly (readonly string[])[]): string[] {
  return [heads, heads.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`);
}
