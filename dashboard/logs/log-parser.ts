import type {
  ExitAnnotation,
  ExitReason,
  LogAnnotation,
} from '../../common/docker/logs/annotations.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import { SIDECAR_LABEL } from '../../common/workloads/options/sidecars.ts';

const HEADER_BYTES = 8;
const ANNOTATION = 0;
const STDERR = 2;
const SYSTEM_ERROR = 3;
const LINE_MAX = DASHBOARD_LIMITS.logLine.max;
/** Room for the timestamp, details and escape sequences of a line that is cut off anyway. */
const PENDING_MAX = 16 * LINE_MAX;

const PREFIX = /^(\d{4}-\S+Z) \S*?com\.docker\.swarm\.task\.id=(\w*)\S* /;
const SIDECAR = new RegExp(`[ ,]${SIDECAR_LABEL}=([\\w-]+)`);
/** CSI and OSC sequences, other escapes, control characters but tab, and bidi overrides. */
const NOT_TEXT =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are what it removes.
  /\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)?|\x1b[ -/]*[0-~]|[\x00-\x08\x0a-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;

const EXIT_TEXTS: Record<ExitReason, string> = {
  exited: 'exited',
  stopped: 'was stopped',
  'oom-killed': 'was killed: out of memory',
  unhealthy: 'was stopped: unhealthy',
  host: 'ended with a shutdown of its node',
  runtime: 'ended: its container runtime failed',
  disk: 'exited on a full disk',
};

export interface LogLine {
  /** Unique within a stream. */
  readonly id: number;
  /** RFC 3339 with nanoseconds, so it sorts as text. */
  readonly time: string;
  /** '' for a message of the daemon, such as a node whose logs are missing. */
  readonly taskId: string;
  /** Such as `web.1`; undefined if the task's node runs a release before 0.4.0. */
  readonly taskName: string | undefined;
  /** Set on the boundary after a task's last line, whose text is the exit reason. */
  readonly exit?: 'failed' | 'ended';
  readonly sidecar: string | undefined;
  readonly isStderr: boolean;
  readonly text: string;
}

/** Parses the response of `GET /services/{id}/logs?timestamps=1&details=1&annotate=1` into plain text. */
export class LogParser {
  readonly #isMultiplexed: boolean;
  readonly #decoder = new TextDecoder();
  readonly #taskNames = new Map<string, string>();
  #bytes = new Uint8Array();
  #text = '';
  #count = 0;
  #latest = '';

  /** Without `annotate`, the stream of a service with a TTY is not multiplexed. */
  constructor(isMultiplexed: boolean) {
    this.#isMultiplexed = isMultiplexed;
  }

  /** The lines that `chunk` completes. */
  push(chunk: Uint8Array): LogLine[] {
    return this.#isMultiplexed ? this.#frames(chunk) : this.#rawLines(chunk);
  }

  #frames(chunk: Uint8Array): LogLine[] {
    const bytes = new Uint8Array(this.#bytes.length + chunk.length);
    bytes.set(this.#bytes);
    bytes.set(chunk, this.#bytes.length);
    const view = new DataView(bytes.buffer);
    const lines: LogLine[] = [];
    let at = 0;
    while (at + HEADER_BYTES <= bytes.length) {
      const end = at + HEADER_BYTES + view.getUint32(at + 4);
      if (end > bytes.length) break;
      const text = this.#decoder.decode(bytes.subarray(at + HEADER_BYTES, end));
      const line =
        bytes[at] === ANNOTATION ? this.#annotation(JSON.parse(text)) : this.#line(text, bytes[at]);
      if (line) lines.push(line);
      at = end;
    }
    this.#bytes = bytes.subarray(at);
    return lines;
  }

  #rawLines(chunk: Uint8Array): LogLine[] {
    const texts = (this.#text + this.#decoder.decode(chunk, { stream: true })).split('\n');
    this.#text = (texts.pop() ?? '').slice(0, PENDING_MAX);
    return texts.map((text) => this.#line(text));
  }

  #annotation(note: LogAnnotation): LogLine | undefined {
    if (note.Type === 'gap') return this.#line(note.Message, SYSTEM_ERROR);
    if (note.Type === 'exit') return this.#boundary(note);
    this.#taskNames.set(note.TaskID, `${note.ServiceName}.${note.Slot || note.NodeName}`);
    return undefined;
  }

  #boundary({ ExitCode, Reason, TaskID: taskId, Time: time }: ExitAnnotation): LogLine {
    const hasEnded = Reason === 'stopped' || (Reason === 'exited' && ExitCode === 0);
    const line = this.#line(
      `${EXIT_TEXTS[Reason] ?? 'ended'} (exit code ${ExitCode})`,
      SYSTEM_ERROR,
    );
    if (time > this.#latest) this.#latest = time;
    return {
      ...line,
      time,
      taskId,
      taskName: this.#taskNames.get(taskId),
      exit: hasEnded ? 'ended' : 'failed',
    };
  }

  #line(raw: string, stream?: number): LogLine {
    const match = stream === SYSTEM_ERROR ? null : PREFIX.exec(raw);
    const [prefix = '', time = this.#latest, taskId = ''] = match ?? [];
    if (time > this.#latest) this.#latest = time;
    const plain = raw.slice(prefix.length).replace(NOT_TEXT, '');
    const text = plain.length > LINE_MAX ? `${plain.slice(0, LINE_MAX)}…` : plain;
    const sidecar = SIDECAR.exec(prefix)?.[1];
    const taskName = this.#taskNames.get(taskId);
    return {
      id: this.#count++,
      time,
      taskId,
      taskName,
      sidecar,
      isStderr: stream === STDERR,
      text,
    };
  }
}

/** The newest lines of both lists, by time: each node sends its tasks' earlier lines in a block. */
export function mergeLines(lines: readonly LogLine[], added: readonly LogLine[]): LogLine[] {
  const byTime = (a: LogLine, b: LogLine) => Number(a.time > b.time) - Number(a.time < b.time);
  return [...lines, ...added].sort(byTime).slice(-DASHBOARD_LIMITS.logLines.max);
}
