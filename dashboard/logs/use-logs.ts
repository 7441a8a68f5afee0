import { useEffect, useState } from 'preact/hooks';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import { apiFetch } from '../connection/index.ts';
import { type LogLine, LogParser, mergeLines } from './log-parser.ts';

const QUERY = 'stdout=1&stderr=1&follow=1&timestamps=1&details=1&annotate=1';
const LATEST_LINES = 200;
const RENDER_INTERVAL_MS = 150;

/** What the nodes send. Without either, the latest lines of each task. */
export interface LogScope {
  /** A duration such as `24h`, or ''. */
  readonly since: string;
  /** Plain text in any case, or ''. */
  readonly text: string;
}

export interface LogStream {
  readonly lines: readonly LogLine[];
  /** Why the stream ended. */
  readonly ended?: string;
}

/** Follows a service's logs. A new `attempt` reconnects. */
export function useLogs(service: string, scope: LogScope, attempt: number): LogStream {
  const [stream, setStream] = useState<LogStream>({ lines: [] });
  useEffect(() => {
    const controller = new AbortController();
    let lines: LogLine[] = [];
    let pending: LogLine[] = [];
    let timer: ReturnType<typeof setTimeout> | undefined;
    const merge = () => {
      lines = mergeLines(lines, pending);
      pending = [];
    };
    const render = (ended?: string) => {
      clearTimeout(timer);
      timer = undefined;
      merge();
      if (!controller.signal.aborted) setStream({ lines, ended });
    };
    render();
    readLogs(service, scope, controller.signal, (added) => {
      for (const line of added) pending.push(line);
      // Timers barely run in a background tab.
      if (pending.length > DASHBOARD_LIMITS.logLines.max) merge();
      timer ??= setTimeout(() => render(), RENDER_INTERVAL_MS);
    }).then(
      () => render('The log stream ended.'),
      (error: Error) => render(`Cannot read the logs: ${error.message}`),
    );
    return () => controller.abort();
  }, [service, scope.since, scope.text, attempt]);
  return stream;
}

async function readLogs(
  service: string,
  { since, text }: LogScope,
  signal: AbortSignal,
  onLines: (lines: LogLine[]) => void,
): Promise<void> {
  const query = new URLSearchParams({
    since,
    grep: text && `(?i)${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}`,
    tail: `${since || text ? DASHBOARD_LIMITS.logLines.max : LATEST_LINES}`,
  });
  const { body, headers } = await apiFetch(
    `/services/${encodeURIComponent(service)}/logs?${QUERY}&${query}`,
    { signal },
  );
  const parser = new LogParser(headers.get('content-type')?.includes('multiplexed') ?? false);
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    onLines(parser.push(read.value));
  }
}
