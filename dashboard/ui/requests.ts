// Hooks for API requests.
import { useEffect, useRef, useState } from 'preact/hooks';
import { get } from '../api.ts';

const POLL_MS = 5000;

export interface Outcome<T> {
  readonly value?: T | undefined;
  readonly error?: string | undefined;
  readonly isPending: boolean;
}

export interface Request<T> extends Outcome<T> {
  /** Aborts the previous request. Its value stays until this one ends, so that a page does not flash. */
  start(send: (signal: AbortSignal) => Promise<T>): void;
}

export function useRequest<T>(): Request<T> {
  const [outcome, setOutcome] = useState<Outcome<T>>({ isPending: false });
  const current = useRef<AbortController>();
  useEffect(() => () => current.current?.abort(), []);
  const start: Request<T>['start'] = (send) => {
    current.current?.abort();
    current.current = new AbortController();
    const { signal } = current.current;
    const settle = (result: Partial<Outcome<T>>) => {
      if (!signal.aborted) setOutcome({ ...result, isPending: false });
    };
    setOutcome(({ value }) => ({ value, isPending: true }));
    send(signal).then(
      (value) => settle({ value }),
      (error: Error) => settle({ error: error.message }),
    );
  };
  return { ...outcome, start };
}

/**
 * Fetches `path`, and again after `version` changes. Changes during a request cause one more
 * request after it, so a busy object neither starves the page nor floods the manager.
 */
export function useResource<T>(path: string | undefined, version: unknown = ''): Outcome<T> {
  const request = useRequest<T>();
  const fetched = useRef<{ path: string; version: unknown }>();
  useEffect(() => {
    if (path === undefined) return;
    const last = fetched.current;
    if (last?.path === path && (request.isPending || last.version === version)) return;
    fetched.current = { path, version };
    request.start((signal) => get<T>(path, signal));
  });
  return request;
}

/** For what the state stream lacks. A hidden tab does not poll. */
export function usePolled<T>(path: string | undefined): Outcome<T> {
  const [tick, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => document.hidden || setTick((count) => count + 1), POLL_MS);
    return () => clearInterval(timer);
  }, []);
  return useResource<T>(path, tick);
}
