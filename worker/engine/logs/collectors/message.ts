import type { LogSource } from '../../../../common/docker/logs/attributes.ts';
import type { LogStream } from '../../../runtime/io/log-format.ts';

/** The fields that all messages of a container share. */
export interface Sender extends LogSource {
  readonly tag: string;
  readonly extra: Readonly<Record<string, string>>;
}

export interface Message {
  readonly sequence: number;
  readonly stream: LogStream;
  /** RFC 3339 with nanoseconds, UTC. */
  readonly time: string;
  /** Without its line feed. */
  readonly text: Buffer;
  /** Set on each piece of a line that was split. */
  readonly partial?: { readonly id: string; readonly ordinal: number; readonly isLast: boolean };
}

/** The packets for a message: none if the protocol skips it, undefined if it is too large. */
export type MessageEncoder = (message: Message) => Buffer[] | undefined;

/** The syslog severities `err` and `info`, which journald and GELF use too. */
export function severityOf({ stream }: Message): number {
  return stream === 'stderr' ? 3 : 6;
}

/** The nine digits of the fraction of the second. */
export function nanosOf({ time }: Message): string {
  return time.slice(20, 29);
}
