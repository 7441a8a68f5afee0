import { createHash } from 'node:crypto';
import type { Random } from '../../../../common/base/random.ts';
import type { CollectorSettings } from '../../../../common/docker/logs/collector-options.ts';
import type { LogLine, LogStream } from '../../../runtime/io/log-format.ts';
import { packetBytesMax } from './connection.ts';
import { fluentdEncoder } from './fluentd.ts';
import { gelfEncoder } from './gelf.ts';
import { journaldEncoder } from './journald.ts';
import type { Message, MessageEncoder, Sender } from './message.ts';
import { syslogEncoder } from './syslog.ts';

const LINE_FEED = 0x0a;

/** The packets for a line, or undefined if it is too large. Must see the lines in order. */
export type LineEncoder = (line: LogLine) => Buffer[] | undefined;

export function lineEncoder(
  settings: CollectorSettings,
  sender: Sender,
  random: Random,
): LineEncoder {
  const encode = messageEncoder(settings, sender, random);
  const bytesMax = packetBytesMax(settings);
  const unfinished = new Map<LogStream, Message['partial']>();
  return ({ data, sequence = 0, stream, time }) => {
    const isLast = data.at(-1) === LINE_FEED;
    const before = unfinished.get(stream);
    const partial = (before || !isLast) && {
      id: before?.id ?? createHash('sha256').update(`${sender.id} ${sequence}`).digest('hex'),
      ordinal: (before?.ordinal ?? 0) + 1,
      isLast,
    };
    unfinished.set(stream, partial && !isLast ? partial : undefined);
    const text = isLast ? data.subarray(0, -1) : data;
    const packets = encode({ sequence, stream, time, text, ...(partial && { partial }) });
    return packets?.every(({ length }) => length <= bytesMax) ? packets : undefined;
  };
}

function messageEncoder(
  settings: CollectorSettings,
  sender: Sender,
  random: Random,
): MessageEncoder {
  switch (settings.driver) {
    case 'syslog':
      return syslogEncoder(settings, sender);
    case 'journald':
      return journaldEncoder(sender);
    case 'gelf':
      return gelfEncoder(settings, sender, random);
    case 'fluentd':
      return fluentdEncoder(settings, sender, random);
  }
}
