// Small presentational components.

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Role } from '../../common/api/access/roles.ts';
import { withComposeKeys } from '../../common/stacks/plan-keys.ts';
import { relativeTime } from '../state/format.ts';
import { href, type Route } from '../state/route.ts';
import type { Status, Tone } from '../state/status.ts';

interface Parent {
  readonly children?: ComponentChildren;
}

const CLOCK_TICK_MS = 5000;
const UNFOLDED_LINES = 3;
const UNWRAPPED_LENGTH = 16;
const NAME_PART = /[^_./-]{1,24}[_./-]*|[_./-]+/gu;

export function Badge({ tone, label }: Status) {
  return <span class={`badge tone-${tone}`}>{label}</span>;
}

export function Banner({ tone, children }: Parent & { tone: Tone }) {
  return (
    <div class={`banner tone-${tone}`} role="status">
      {children}
    </div>
  );
}

export function ErrorMessage({ error }: { error: string | undefined }) {
  return error ? (
    <p class="error" role="alert">
      {withComposeKeys(error)}
    </p>
  ) : null;
}

/** Stands in for the result of a request. */
export function Pending({ error, label }: { error: string | undefined; label?: string }) {
  return error ? <ErrorMessage error={error} /> : <p aria-busy="true">{label ?? 'Loading…'}</p>;
}

/** A name. A long one wraps after its separators, so that its table needs no scrolling. */
export function Wrapped({ text }: { text: string }) {
  if (text.length <= UNWRAPPED_LENGTH) return <span class="nowrap">{text}</span>;
  const parts = text.match(NAME_PART) ?? [];
  return <span>{parts.flatMap((part, index) => [index > 0 && <wbr key={index} />, part])}</span>;
}

/** The name in a table's first column, if it is not a link. */
export function RowName({ text }: { text: string }) {
  return (
    <span class="name">
      <Wrapped text={text} />
    </span>
  );
}

export function NameLink(props: { href: string; text: string }) {
  return (
    <a href={props.href}>
      <Wrapped text={props.text} />
    </a>
  );
}

/** A remark below the main text of a table cell. */
export function Note({ text }: { text: string | undefined }) {
  return text ? <span class="wrap muted small">{text}</span> : null;
}

/** One item per line; more than a few are folded. */
export function Lines({ items }: { items: readonly ComponentChildren[] }) {
  const lines = items.map((item, index) => (
    <div key={index}>{typeof item === 'string' ? <Wrapped text={item} /> : item}</div>
  ));
  if (lines.length === 0) return null;
  if (lines.length <= UNFOLDED_LINES + 1) return <div class="lines">{lines}</div>;
  return (
    <div class="lines">
      {lines.slice(0, UNFOLDED_LINES)}
      <details>
        <summary class="muted">{lines.length - UNFOLDED_LINES} more</summary>
        {lines.slice(UNFOLDED_LINES)}
      </details>
    </div>
  );
}

export function Tabs(props: { tabs: readonly { path: string; title: string }[]; route: Route }) {
  const { section, id, tab } = props.route;
  return (
    <nav class="tabs" aria-label="Views">
      {props.tabs.map(({ path, title }) => (
        <a
          key={path}
          href={href(section, id, path)}
          aria-current={path === tab ? 'page' : undefined}
        >
          {title}
        </a>
      ))}
    </nav>
  );
}

export function Card({ title, children }: Parent & { title?: string | undefined }) {
  return (
    <section class="card">
      {title && <h2>{title}</h2>}
      {children}
    </section>
  );
}

/** An empty state; `command` is the one that would fill it. */
export function Empty(props: Parent & { title: string; command?: string }) {
  return (
    <div class="empty">
      <strong>{props.title}</strong>
      {props.children}
      {props.command && (
        <code>
          {props.command
            .split(' ')
            .flatMap((word, index) => [index > 0 && ' ', <span key={index}>{word}</span>])}
        </code>
      )}
    </div>
  );
}

export function EmptyCard(props: Parent & { title: string; command?: string }) {
  return (
    <Card>
      <Empty {...props} />
    </Card>
  );
}

/** `section` is the list that a detail page belongs to; the children are its actions. */
export function PageHeader(props: Parent & { title: string; section?: string; status?: Status }) {
  const { title, section, status, children } = props;
  useEffect(() => {
    document.title = `${title} · swarm-ts`;
  }, [title]);
  return (
    <div class="page-header">
      {section && (
        <a class="crumb" href={href(section)}>
          ‹ All {section}
        </a>
      )}
      <h1>
        <Wrapped text={title} />
      </h1>
      {status && <Badge {...status} />}
      {children && <div class="toolbar push">{children}</div>}
    </div>
  );
}

export function NotFound({ noun, section }: { noun: string; section?: string }) {
  return (
    <>
      <PageHeader title={`No such ${noun}`} section={section} />
      <EmptyCard title={`This ${noun} does not exist`}>It may have been removed.</EmptyCard>
    </>
  );
}

export function NotAllowed(props: { title: string; section?: string; requires: Role }) {
  return (
    <>
      <PageHeader title={props.title} section={props.section} />
      <EmptyCard title="Not allowed">This page requires the role {props.requires}.</EmptyCard>
    </>
  );
}

/** A definition list, without the entries that have no value. */
export function Facts({ facts }: { facts: Readonly<Record<string, ComponentChildren>> }) {
  const known = Object.entries(facts).filter(([, value]) => value);
  return (
    <dl class="facts padded">
      {known.flatMap(([name, value]) => [
        <dt key={name}>{name}</dt>,
        <dd key={`${name} value`}>{value}</dd>,
      ])}
    </dl>
  );
}

/** A relative time that stays current. */
export function Time({ at }: { at: string | undefined }) {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), CLOCK_TICK_MS);
    return () => clearInterval(timer);
  }, []);
  if (!at) return null;
  const date = new Date(at);
  return (
    <time dateTime={at} title={date.toString()}>
      {relativeTime(date.getTime(), Date.now())}
    </time>
  );
}

export function Brand() {
  return (
    <div class="brand">
      <svg width="20" height="20" viewBox="0 0 20 20" aria-hidden="true">
        <circle cx="10" cy="5" r="4" />
        <circle cx="4.5" cy="14.5" r="4" />
        <circle cx="15.5" cy="14.5" r="4" />
      </svg>
      swarm-ts
    </div>
  );
}
