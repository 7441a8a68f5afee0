// The short progress of a deploy's builds. A builder's output is shown only for a step that fails.

import { type Clock, systemClock, type Timer } from '../../common/async/clock.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { elide, plural } from '../../common/base/text.ts';
import type { ProgressMessage } from '../../common/docker/images/pull-progress.ts';
import { formatDuration } from '../../common/formats/duration.ts';
import { humanSize } from '../../common/formats/units.ts';
import { BUILD_OUTPUT_LIMITS as LIMITS } from '../../common/limits/image.ts';
import { type Context, print } from '../output/context.ts';
import { ProgressPrinter, progressTarget } from '../output/json-progress.ts';
import { Lines } from '../output/lines.ts';
import { escapeLine, withoutStyles } from '../output/text-output.ts';
import { ContextChanged } from './context-snapshot.ts';

export interface ProgressFlags {
  /** `plain` prints all of a builder's output. */
  readonly progress?: 'auto' | 'plain';
  readonly quiet?: boolean;
}

export type ProgressSink = (message: ProgressMessage) => void;

const WORDS = { build: ['Building', 'Built'], upload: ['Uploading', 'Uploaded'] } as const;
const TICK_MS = 1_000;
/** Some CI systems end a job that prints nothing. */
const HEARTBEAT_MS = 30_000;
const STEP_LENGTH = 70;
const DEFAULT_COLUMNS = 80;
const SHOW_ALL = '--progress plain shows all';

/** Of buildah, podman and Docker's classic builder, which run one step at a time. */
const STEP = /^(?:\[\d+\/\d+\] )?(?:STEP \d+(?:\/\d+)?|Step \d+\/\d+ ): (.*)/;
/** BuildKit runs steps in parallel, and ends with its own report of the failed one. */
const BUILDKIT_STEP = /^#\d+ \[(?:\S+ +)? ?\d+\/\d+\] (.*)/;
const LOCAL_PULL = /^Trying to pull (\S+?)\.*$/;
const WARNING =
  /^(?:#\d+ (?:[\d.]+ )?)?(?:\[Warning\]|WARNING:|WARN:|WARN\[\d+\]|time="[^"]*" level=warning msg=|(?=\w+ is ignored: ))\s*(.*)/;

/** Runs a build or an upload, and reports its progress and its result. */
export async function withProgress<T>(
  context: Context,
  init: { readonly action: keyof typeof WORDS; readonly subject: string; readonly clock?: Clock },
  flags: ProgressFlags,
  run: (sink: ProgressSink) => Promise<T>,
): Promise<T> {
  const { action, subject, clock = systemClock } = init;
  const [doing, done] = WORDS[action];
  const start = clock.monotonic();
  const elapsed = () => clock.monotonic() - start;
  const result = () => escapeLine(`${done} ${subject} in ${duration(elapsed(), 100)}`);
  if (flags.progress === 'plain' && !flags.quiet) {
    const printer = new ProgressPrinter(progressTarget(context));
    print(context, escapeLine(`${doing} ${subject}`));
    const value = await run((message) => printer.print(message));
    print(context, result());
    return value;
  }

  const screen = new Lines(context, flags);
  const log = new BuildLog((warning) => {
    screen.show([]);
    context.err.write(`WARNING: ${escapeLine(`${action} of ${subject}: ${warning}`)}\n`);
  });
  const show = () => {
    const head = `${doing} ${subject} (${duration(elapsed(), TICK_MS)})`;
    const columns = context.isTerminal ? context.out.raw.columns || DEFAULT_COLUMNS : Infinity;
    const status = elide(
      log.status,
      Math.max(10, Math.min(STEP_LENGTH, columns - head.length - 3)),
    );
    screen.show([status ? `${head}: ${status}` : head]);
  };
  let timer: Timer | undefined;
  const schedule = () => {
    timer = clock.setTimer(context.isTerminal ? TICK_MS : HEARTBEAT_MS, () => {
      show();
      schedule();
    });
  };
  schedule();
  if (context.isTerminal) show();
  try {
    const value = await run((message) => {
      const { step } = log;
      log.add(message);
      if (context.isTerminal && log.step !== step) show();
    }).finally(() => {
      timer?.cancel();
      log.end();
      screen.show([]);
    });
    screen.log([result()]);
    return value;
  } catch (error) {
    // The build is repeated with the new files.
    if (error instanceof ContextChanged) throw error;
    const failed = `${doing} ${subject} failed after ${duration(elapsed(), 100)}`;
    const details = log
      .tail()
      .filter((line) => line !== `Error: ${errorMessage(error)}`)
      .map((line) => `  ${line}\n`);
    if (details.length > 0) context.err.write(`${escapeLine(failed)}:\n${details.join('')}`);
    throw error;
  }
}

/** Keeps the current step and the end of its output. */
class BuildLog {
  readonly #warn: (text: string) => void;
  readonly #warnings = new Set<string>();
  /** The bytes of the layers that are being pulled, by ID. */
  readonly #layers = new Map<string, { readonly current: number; readonly total: number }>();
  #heading: string[] = [];
  #lines: string[] = [];
  #omitted = 0;
  #partial = '';
  step = '';

  constructor(warn: (text: string) => void) {
    this.#warn = warn;
  }

  get status(): string {
    const layers = [...this.#layers.values()];
    const size = (key: 'current' | 'total') =>
      humanSize(layers.reduce((sum, layer) => sum + layer[key], 0));
    return layers.length > 0 ? `${this.step}, ${size('current')}/${size('total')}` : this.step;
  }

  add({ id, progressDetail, status, stream }: ProgressMessage): void {
    const image = /^Pulling from (?:library\/)?(.+)/.exec(status ?? '')?.[1];
    if (image) this.#begin(`pulling ${image}${id ? `:${id}` : ''}`);
    const { current = 0, total = 0 } = progressDetail ?? {};
    if (id && status === 'Downloading' && total > 0) this.#layers.set(id, { current, total });
    if (stream === undefined) return;
    const lines = (this.#partial + withoutStyles(stream)).split(/\r*\n|\r/);
    this.#partial = (lines.pop() ?? '').slice(0, LIMITS.line.max);
    for (const line of lines) this.#addLine(line.slice(0, LIMITS.line.max));
  }

  end(): void {
    this.#addLine(this.#partial);
    this.#partial = '';
  }

  tail(): string[] {
    const gap =
      this.#omitted > 0 ? [`(${plural(this.#omitted, 'line')} omitted; ${SHOW_ALL})`] : [];
    return [...this.#heading, ...gap, ...this.#lines];
  }

  #begin(step: string): void {
    this.step = step.replace(/\s+/g, ' ');
    this.#layers.clear();
  }

  #addLine(line: string): void {
    if (line.trim() === '') return;
    const step = STEP.exec(line)?.[1];
    if (step !== undefined) {
      this.#begin(step);
      // A node splits a Dockerfile at its checkpoints, so the step's number would mislead.
      [this.#heading, this.#lines, this.#omitted] = [[`> ${step}`], [], 0];
      return;
    }
    const pulled = LOCAL_PULL.exec(line)?.[1];
    const status = pulled ? `pulling ${pulled}` : BUILDKIT_STEP.exec(line)?.[1];
    if (status) this.#begin(status);
    const warning = WARNING.exec(line)?.[1];
    if (warning) this.#addWarning(warning);
    if (this.#lines.push(line) <= LIMITS.lines.max) return;
    this.#lines.shift();
    this.#omitted++;
  }

  #addWarning(text: string): void {
    if (this.#warnings.has(text) || this.#warnings.size > LIMITS.warnings.max) return;
    this.#warnings.add(text);
    const isOver = this.#warnings.size > LIMITS.warnings.max;
    this.#warn(isOver ? `more warnings follow; ${SHOW_ALL}` : text);
  }
}

function duration(ms: number, precisionMs: number): string {
  const unit = ms < 10_000 ? precisionMs : 1_000;
  const rounded = Math.round(ms / unit) * unit;
  return rounded < 1_000 ? `${rounded / 1_000}s` : formatDuration(rounded);
}
