import type { Duplex } from 'node:stream';
import { decodeMultiStream, Encoder, ExtData } from '@msgpack/msgpack';
import type { Random } from '../../../../common/base/random.ts';
import type { FluentdSettings } from '../../../../common/docker/logs/collector-options.ts';
import { type Message, type MessageEncoder, nanosOf, type Sender } from './message.ts';

const EVENT_TIME_TYPE = 0;
/** An acknowledgement is `{ack: ID}`; the decoder refuses anything larger. */
const ACK_LIMITS = {
  maxStrLength: 256,
  maxBinLength: 256,
  maxExtLength: 0,
  maxArrayLength: 0,
  maxMapLength: 1,
};

/** The Message mode of Fluentd's Forward protocol. */
export function fluentdEncoder(
  { requestAck, subSecond }: FluentdSettings,
  sender: Sender,
  random: Random,
): MessageEncoder {
  const encoder = new Encoder();
  return (message) => {
    const { partial } = message;
    const record = {
      container_id: sender.id,
      container_name: `/${sender.name}`,
      source: message.stream,
      log: message.text.toString(),
      ...sender.extra,
      ...(partial && {
        partial_message: 'true',
        partial_id: partial.id,
        partial_ordinal: String(partial.ordinal),
        partial_last: String(partial.isLast),
      }),
    };
    const option = requestAck ? { chunk: Buffer.from(random.bytes(16)).toString('base64') } : {};
    const time = subSecond ? eventTime(message) : secondsOf(message);
    return [Buffer.from(encoder.encode([sender.tag, time, record, option]))];
  };
}

/** Returns a function that waits for the next `count` acknowledgements on `socket`. */
export function acknowledgements(socket: Duplex): (count: number) => Promise<void> {
  const responses = decodeMultiStream<undefined>(socket, ACK_LIMITS);
  return async (count) => {
    for (let left = count; left > 0; left--) {
      const { value } = await responses.next();
      if (!(value as { ack?: unknown } | undefined)?.ack) {
        throw new Error('the collector did not acknowledge a message');
      }
    }
  };
}

function secondsOf({ time }: Message): number {
  return Math.floor(Date.parse(time) / 1000);
}

function eventTime(message: Message): ExtData {
  const data = Buffer.alloc(8);
  data.writeUInt32BE(secondsOf(message));
  data.writeUInt32BE(Number(nanosOf(message)), 4);
  return new ExtData(EVENT_TIME_TYPE, data);
}
