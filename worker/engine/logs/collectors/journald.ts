import { SHORT_ID } from '../../../../common/docker/logs/attributes.ts';
import { type MessageEncoder, type Sender, severityOf } from './message.ts';

const LINE_FEED = Buffer.from('\n');

/** systemd's native journal protocol, with Docker's fields. */
export function journaldEncoder(sender: Sender): MessageEncoder {
  const extra = Object.entries(sender.extra).map(([key, value]) => [fieldName(key), value]);
  const shared = fields({
    CONTAINER_ID: sender.id.slice(0, SHORT_ID),
    CONTAINER_ID_FULL: sender.id,
    CONTAINER_NAME: sender.name,
    CONTAINER_TAG: sender.tag,
    IMAGE_NAME: sender.imageName,
    SYSLOG_IDENTIFIER: sender.tag,
    // Ordinals go on across restarts, so a container has one epoch.
    CONTAINER_LOG_EPOCH: sender.id,
    ...Object.fromEntries(extra.filter(([name]) => name)),
  });
  return (message) => {
    const { partial } = message;
    const own = fields({
      MESSAGE: message.text,
      PRIORITY: String(severityOf(message)),
      SYSLOG_TIMESTAMP: message.time,
      CONTAINER_LOG_ORDINAL: String(message.sequence),
      ...(partial && {
        CONTAINER_PARTIAL_ID: partial.id,
        CONTAINER_PARTIAL_ORDINAL: String(partial.ordinal),
        CONTAINER_PARTIAL_LAST: String(partial.isLast),
        ...(!partial.isLast && { CONTAINER_PARTIAL_MESSAGE: 'true' }),
      }),
    });
    return [Buffer.concat([own, shared])];
  };
}

/** journald takes capitals, digits and underscores, and reserves a leading underscore. */
function fieldName(key: string): string {
  return key
    .replace(/[^A-Za-z0-9]/gu, '_')
    .replace(/^_+/, '')
    .toUpperCase();
}

/** A value with a line feed is sent with its length instead of `=`. */
function fields(values: Readonly<Record<string, string | Buffer>>): Buffer {
  return Buffer.concat(
    Object.entries(values).flatMap(([name, given]) => {
      const value = typeof given === 'string' ? Buffer.from(given) : given;
      if (!value.includes(LINE_FEED)) return [Buffer.from(`${name}=`), value, LINE_FEED];
      const length = Buffer.alloc(8);
      length.writeUInt32LE(value.length);
      return [Buffer.from(`${name}\n`), length, value, LINE_FEED];
    }),
  );
}
