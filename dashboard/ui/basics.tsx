// Small presentational components.

import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { withComposeKeys } from '../../common/plan/keys.ts';
import { relativeTime } from '../state/format.ts';
import { href } from '../state/route.ts';
import type { Status, Tone } from '../state/status.ts';

interface Parent {
  readonly children?: ComponentChildren;
}

const CLOCK_TICK_MS = 5000;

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
      {props.command && <code>{props.command}</code>}
    </div>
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
      <h1>{title}</h1>
      {status && <Badge {...status} />}
      {children && <div class="toolbar push">{children}</div>}
    </div>
  );
}

export function NotFound({ noun, section }: { noun: string; section?: string }) {
  return (
    <>
      <PageHeader title={`No such ${noun}`} section={section} />
      <Card>
        <Empty title={`This ${noun} does not exist`}>It may have been removed.</Empty>
      </Card>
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
