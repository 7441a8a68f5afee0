/** One request as data. `<name>` in its path, query and body stands for a value saved before. */
export interface Request {
  readonly method: string;
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Sent as it is, instead of `body`. */
  readonly text?: string;
  /** Instead of the content type of JSON. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Names for values of the answer, by their path in its JSON: `{ version: 'Version.Index' }`. */
  readonly save?: Readonly<Record<string, string>>;
  /** Sent as a tar archive, instead of `body`. */
  readonly files?: Readonly<Record<string, string>>;
  /** Compares the status, and only the fields at or below these paths. */
  readonly only?: readonly string[];
  /** The answer is the output of a process: lines of `name=value`. */
  readonly isFacts?: boolean;
  /** The answer is a tar archive, of which the first name is compared. */
  readonly isArchive?: boolean;
  /** In a probe: it must be refused, with any status and message. */
  readonly fails?: boolean;
  /** Repeated until the answer has what `save` names. */
  readonly polls?: boolean;
  /** A field that Docker fills in asynchronously, or never. It gets a moment to appear. */
  readonly awaits?: string | undefined;
}

/** Requests that belong together, in their order. */
export interface Case {
  readonly name: string;
  readonly steps: readonly Request[];
  /** What it saves is there for all cases after it; otherwise for its own steps alone. */
  readonly isShared?: boolean;
  /** Its answers tell of a machine, so that only their fields and types are compared. */
  readonly isShape?: boolean;
  /** It observes effects, so it shows nothing unless every step succeeds or fails as declared. */
  readonly isProbe?: boolean;
}

/** `request` with saved values in place, or undefined when one of them is missing. */
export function withValues(
  request: Request,
  values: ReadonlyMap<string, string>,
): Request | undefined {
  let isComplete = true;
  const text = JSON.stringify(request).replace(/<(\w+)>/g, (_, name: string) => {
    const value = values.get(name);
    isComplete &&= value !== undefined;
    return value ?? '';
  });
  return isComplete ? (JSON.parse(text) as Request) : undefined;
}

export function urlOf({ path, query }: Request): string {
  return query ? `${path}?${new URLSearchParams(query)}` : path;
}

/** What is at `path` (`Version.Index`, `0.ID`) of a JSON value, as text. */
export function valueAt(json: unknown, path: string): string | undefined {
  let value = json;
  for (const key of path.split('.')) value = (value as Record<string, unknown> | null)?.[key];
  return value === undefined || value === null ? undefined : String(value);
}
