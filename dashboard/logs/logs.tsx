import { Component } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { LogLine } from './log-parser.ts';
import { type LogScope, useLogs } from './use-logs.ts';
import './logs.css';

/** Lines are rendered in pages of this size, from the end. A search covers all of them. */
const PAGE_LINES = 500;
const COLOURS = 8;
const BOTTOM_TOLERANCE_PX = 24;
const TIME = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });
const DAY = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric' });
/** Enough of an ID to tell a task from its successor in the same slot. */
const TASK_ID_CHARS = 6;
const RANGES = [
  ['', 'Latest lines'],
  ['1h', 'Last hour'],
  ['24h', 'Last 24 hours'],
  ['168h', 'Last 7 days'],
] as const;

export interface LogsProps {
  /** The service's name or ID. */
  readonly service: string;
  /** A stream that was lost with the manager restarts when this becomes true again. */
  readonly isOnline: boolean;
  readonly taskName?: (taskId: string) => string | undefined;
}

/** The logs of all tasks of a service, merged by time. Give it the service as its `key`. */
export function Logs({ service, taskName, isOnline }: LogsProps) {
  const [attempt, setAttempt] = useState(0);
  const [search, setSearch] = useState('');
  const [limit, setLimit] = useState(PAGE_LINES);
  const [scope, setScope] = useState<LogScope>({ since: '', text: '' });
  const { lines: live, ended } = useLogs(service, scope, attempt);
  // While the user reads, new lines must not move the text.
  const [frozen, setFrozen] = useState<readonly LogLine[]>();
  const labelOf = useTaskLabels(taskName);
  const view = useRef<HTMLDivElement>(null);

  const lines = frozen ?? live;
  const needle = search.toLowerCase();
  const matches = (line: LogLine) =>
    (scope.text !== '' && (line.exit || line.taskId === '')) ||
    `${labelOf(line).name} ${line.text}`.toLowerCase().includes(needle);
  const found = needle ? lines.filter(matches) : lines;

  const followedSize = useRef('');
  const follow = () => {
    if (frozen || !view.current) return;
    followedSize.current = sizeOf(view.current);
    view.current.scrollTo({ top: view.current.scrollHeight });
  };
  useLayoutEffect(follow);
  const onScroll = () => {
    const element = view.current as HTMLDivElement;
    // A resize scrolls too, but only the user ends following.
    if (sizeOf(element) !== followedSize.current) return follow();
    const { scrollHeight, scrollTop, clientHeight } = element;
    if (!frozen && scrollHeight - scrollTop - clientHeight > BOTTOM_TOLERANCE_PX) setFrozen(live);
  };
  const reconnect = () => {
    setFrozen(undefined);
    setAttempt(attempt + 1);
  };
  const changeScope = (change: Partial<LogScope>) => {
    setFrozen(undefined);
    setScope({ ...scope, ...change });
  };
  useEffect(() => {
    if (isOnline && ended && !frozen) reconnect();
  }, [isOnline]);

  return (
    <div class="logs">
      <div class="toolbar">
        <input
          type="search"
          aria-label="Search logs"
          placeholder="Search text or task"
          value={search}
          onInput={({ currentTarget: { value } }) => {
            setSearch(value);
            if (scope.text) changeScope({ text: '' });
          }}
          onKeyDown={({ key }) => key === 'Enter' && changeScope({ text: search })}
        />
        {search && !scope.text && (
          <button type="button" onClick={() => changeScope({ text: search })}>
            Search older lines too
          </button>
        )}
        <select
          aria-label="Time range"
          value={scope.since}
          onChange={({ currentTarget }) => changeScope({ since: currentTarget.value })}
        >
          {RANGES.map(([since, label]) => (
            <option key={since} value={since}>
              {label}
            </option>
          ))}
        </select>
        <label>
          <input
            type="checkbox"
            checked={!frozen}
            onChange={() => setFrozen(frozen ? undefined : live)}
          />
          Follow
        </label>
        <span class="muted">
          {needle && `${found.length} of `}
          {lines.length} {lines.length === 1 ? 'line' : 'lines'}
        </span>
      </div>
      <div
        class="log-lines"
        role="log"
        aria-label="Log lines"
        aria-live="off"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it.
        tabIndex={0}
        ref={view}
        onScroll={onScroll}
      >
        {found.length > limit && (
          <button type="button" onClick={() => setLimit(limit + PAGE_LINES)}>
            Show earlier lines
          </button>
        )}
        {found.slice(-limit).map((line) => (
          <Line key={line.id} line={line} needle={needle} {...labelOf(line)} />
        ))}
        {found.length === 0 && (
          <p class="muted">{needle ? 'No line matches.' : 'No output yet.'}</p>
        )}
      </div>
      {ended && (
        <p class="toolbar" role="status">
          {ended}
          <button type="button" onClick={reconnect}>
            Reconnect
          </button>
        </p>
      )}
    </div>
  );
}

function sizeOf({ clientWidth, clientHeight }: Element): string {
  return `${clientWidth}x${clientHeight}`;
}

interface TaskLabel {
  readonly name: string;
  readonly colour: string;
}

/** Colours are assigned in order of appearance. A task keeps its name after the managers prune it. */
function useTaskLabels(taskName: LogsProps['taskName']): (line: LogLine) => TaskLabel {
  const labels = useMemo(() => new Map<string, TaskLabel>(), []);
  return ({ taskId, taskName: announced, sidecar }) => {
    if (taskId === '') return { name: 'swarmd', colour: 'var(--bad)' };
    const known = labels.get(taskId);
    const label = {
      name: announced ?? taskName?.(taskId) ?? known?.name ?? 'task',
      colour: known?.colour ?? `var(--series-${labels.size % COLOURS})`,
    };
    labels.set(taskId, label);
    const name = [label.name, taskId.slice(0, TASK_ID_CHARS), sidecar].filter(Boolean).join('.');
    return { ...label, name };
  };
}

interface LineProps extends TaskLabel {
  readonly line: LogLine;
  readonly needle: string;
}

class Line extends Component<LineProps> {
  override shouldComponentUpdate({ line, name, needle }: LineProps): boolean {
    return line !== this.props.line || name !== this.props.name || needle !== this.props.needle;
  }

  render({ line: { time, taskId, exit, isStderr, text }, name, colour, needle }: LineProps) {
    const kind = exit ? `log-exit ${exit}` : isStderr ? 'stderr' : '';
    return (
      <div class={`log-line ${kind}`.trim()}>
        <time class="muted" title={time}>
          {timeText(new Date(time))}
        </time>
        <span class="log-task" style={{ color: colour }} title={`${name} ${taskId}`}>
          <bdi>{name}</bdi>
        </span>
        <span class="log-text">{highlighted(text, needle)}</span>
      </div>
    );
  }
}

function timeText(date: Date): string {
  if (Number.isNaN(date.getTime())) return '';
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? TIME.format(date) : `${DAY.format(date)} ${TIME.format(date)}`;
}

function highlighted(text: string, needle: string) {
  const at = needle ? text.toLowerCase().indexOf(needle) : -1;
  if (at < 0) return text;
  const end = at + needle.length;
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, end)}</mark>
      {text.slice(end)}
    </>
  );
}
