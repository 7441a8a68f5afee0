// The table behind every list: filterable and paged.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { filterRows, type Page, pageOf } from '../state/paging.ts';
import { Card, Empty } from './basics.tsx';

export interface Column<T> {
  readonly title: string;
  readonly cell: (row: T) => ComponentChildren;
  /** The title is only for screen readers. */
  readonly isTitleHidden?: boolean;
  /** Hidden on a phone. */
  readonly isWideOnly?: boolean;
}

interface ListProps<T> {
  /** Plural: `services`. */
  readonly noun: string;
  readonly title?: string;
  /** The filter's initial text. */
  readonly filter?: string;
  readonly rows: readonly T[];
  readonly columns: readonly Column<T>[];
  readonly keyOf: (row: T) => string;
  /** What the filter searches. */
  readonly textOf: (row: T) => string;
  readonly empty: ComponentChildren;
}

/** A titled list is part of a larger page, where a few rows need no filter. */
const UNFILTERED_ROWS = 8;

export function List<T>(props: ListProps<T>) {
  const { noun, title, filter = '', rows, columns, keyOf, textOf, empty } = props;
  const [query, setQuery] = useState(filter);
  const [index, setIndex] = useState(0);
  if (rows.length === 0) return <Card title={title}>{empty}</Card>;
  const matching = filterRows(rows, query, textOf);
  const page = pageOf(matching, index);
  const classOf = (column: Column<T>) => (column.isWideOnly ? 'wide-only' : undefined);
  return (
    <Card title={title}>
      {(!title || query || rows.length > UNFILTERED_ROWS) && (
        <div class="toolbar list-filter">
          <input
            type="search"
            aria-label={`Filter ${noun}`}
            placeholder={`Filter ${noun}`}
            value={query}
            onInput={(event) => {
              setQuery(event.currentTarget.value);
              setIndex(0);
            }}
          />
          <span class="muted small push" role="status">
            {query ? `${matching.length} of ${rows.length}` : `${rows.length} total`}
          </span>
        </div>
      )}
      {matching.length === 0 ? (
        <Empty title={`No ${noun} match the filter`} />
      ) : (
        <Scroller label={`Table of ${noun}`}>
          <table class="list">
            <thead>
              <tr>
                {columns.map((column) => (
                  <th key={column.title} scope="col" class={classOf(column)}>
                    <span class={column.isTitleHidden ? 'sr-only' : undefined}>{column.title}</span>
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {page.rows.map((row) => (
                <tr key={keyOf(row)}>
                  {columns.map((column) => (
                    <td
                      key={column.title}
                      class={classOf(column)}
                      data-title={column.isTitleHidden ? undefined : column.title}
                    >
                      {column.cell(row)}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </Scroller>
      )}
      <Pager page={page} onChange={setIndex} />
    </Card>
  );
}

export function Scroller({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls only what has focus
    <section class="scroll" aria-label={label} tabIndex={0}>
      {children}
    </section>
  );
}

export function Pager(props: { page: Page<unknown>; onChange: (index: number) => void }) {
  const { index, count } = props.page;
  if (count === 1) return null;
  return (
    <div class="toolbar pager">
      <span class="muted small">
        Page {index + 1} of {count}
      </span>
      <button
        type="button"
        class="push"
        disabled={index === 0}
        onClick={() => props.onChange(index - 1)}
      >
        Previous
      </button>
      <button
        type="button"
        disabled={index === count - 1}
        onClick={() => props.onChange(index + 1)}
      >
        Next
      </button>
    </div>
  );
}
