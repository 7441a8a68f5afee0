import type { ProgressMessage } from '../../common/docker/images/pull-progress.ts';
import { humanSize } from '../../common/formats/units.ts';
import { CliError } from '../base/cli-error.ts';
import { ApiError } from '../client/client.ts';
import type { Context } from './context.ts';
import { jsonLines } from './json-lines.ts';
import { escapeLine, type TextOutput, withoutStyles } from './text-output.ts';

const BAR_WIDTH = 50;
const DEFAULT_COLUMNS = 80;
const UP = (lines: number) => (lines > 0 ? `\x1b[${lines}A` : '');
const DOWN = (lines: number) => (lines > 0 ? `\x1b[${lines}B` : '');
const CLEAR_LINE = '\r\x1b[2K';

export interface ProgressTarget {
  readonly stream: TextOutput;
  readonly isTerminal: boolean;
}

/** Standard output, or standard error where the output belongs to a container. */
export function progressTarget(context: Context, which: 'out' | 'err' = 'out'): ProgressTarget {
  const stream = context[which];
  return { stream, isTerminal: which === 'out' ? context.isTerminal : Boolean(stream.raw.isTTY) };
}

/** Prints progress until it ends; nothing without a target. Throws ApiError with what the server says went wrong. */
export async function showProgress(
  source: AsyncIterable<Buffer>,
  target: ProgressTarget | undefined,
  onMessage: (message: ProgressMessage) => void = () => {},
): Promise<void> {
  const printer = target && new ProgressPrinter(target);
  for await (const message of jsonLines<ProgressMessage>(source)) {
    const failure = message.errorDetail?.message ?? message.error;
    const exitCode = message.errorDetail?.code;
    if (failure !== undefined && exitCode) throw new CliError(failure, exitCode);
    if (failure !== undefined) throw new ApiError(500, failure, message.code);
    onMessage(message);
    printer?.print(message);
  }
}

/** On a terminal a line for each layer, which is rewritten; elsewhere a line for each step. */
export class ProgressPrinter {
  readonly #target: ProgressTarget;
  /** The lines at the bottom of the screen that may still change, by id. */
  readonly #lines = new Map<string, number>();

  constructor(target: ProgressTarget) {
    this.#target = target;
  }

  print(message: ProgressMessage): void {
    const { stream, isTerminal } = this.#target;
    if (message.stream !== undefined) {
      // Build steps print colours and progress bars, which would be noise once escaped.
      stream.write(withoutStyles(message.stream).replace(/\r\n?/g, '\n'));
      return;
    }
    // What is for programs alone.
    if (message.status === undefined) return;
    const progress = escapeLine(progressText(message));
    const text = escapeLine(`${message.id ? `${message.id}: ` : ''}${message.status}`);
    if (!isTerminal) {
      if (progress === '') stream.write(`${text}\n`);
    } else if (message.id && message.progressDetail) {
      this.#redraw(message.id, progress === '' ? text : `${text} ${progress}`);
    } else {
      this.#lines.clear();
      stream.write(`${text}\n`);
    }
  }

  #redraw(id: string, text: string): void {
    const { stream } = this.#target;
    const known = this.#lines.get(id);
    const fits = text.slice(0, (stream.raw.columns ?? DEFAULT_COLUMNS) - 1);
    if (known === undefined) {
      this.#lines.set(id, this.#lines.size);
      stream.write(`${fits}\n`);
      return;
    }
    const above = this.#lines.size - known;
    stream.raw.write(`${UP(above)}${CLEAR_LINE}${fits}\r${DOWN(above)}`);
  }
}

function progressText({ progress, progressDetail }: ProgressMessage): string {
  const { current = 0, total = 0 } = progressDetail ?? {};
  if (current === 0 && total === 0) return progress ?? '';
  if (total === 0 || current > total) return humanSize(current);
  return progressBar(current, total);
}

/** `[====>     ] 1MB/2MB` */
export function progressBar(current: number, total: number, width = BAR_WIDTH): string {
  const done = Math.floor((current / total) * width);
  const bar = done < width ? `${'='.repeat(done)}>` : '='.repeat(width);
  return `[${bar.padEnd(width)}] ${humanSize(current)}/${humanSize(total)}`;
}
