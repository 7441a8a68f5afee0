import type { SyslogSettings } from '../../../../common/docker/logs/collector-options.ts';
import { type Message, type MessageEncoder, nanosOf, type Sender, severityOf } from './message.ts';

const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');
const LINE_FEED = Buffer.from('\n');

export function syslogEncoder(settings: SyslogSettings, sender: Sender): MessageEncoder {
  const { address, facility, format } = settings;
  // A line feed in the tag would start another message.
  const tag = sender.tag.replace(/\p{Cc}/gu, '_');
  const isRfc5424 = format === 'rfc5424' || format === 'rfc5424micro';
  const header = (message: Message) => {
    if (isRfc5424) {
      const micros = format === 'rfc5424micro' ? `.${nanosOf(message).slice(0, 6)}` : '';
      const time = `${message.time.slice(0, 19)}${micros}Z`;
      return `1 ${time} ${sender.hostname} ${tag} ${process.pid} ${tag} - `;
    }
    const host = format === 'rfc3164' ? `${sender.hostname} ` : '';
    return `${localStamp(new Date(message.time))} ${host}${tag}[${process.pid}]: `;
  };
  return (message) => {
    if (message.text.length === 0) return [];
    const start = Buffer.from(`<${facility * 8 + severityOf(message)}>${header(message)}`);
    const packet = Buffer.concat([start, message.text, LINE_FEED]);
    if (!isRfc5424 || address.transport !== 'tls') return [packet];
    // Octet counting, RFC 5425.
    return [Buffer.concat([Buffer.from(`${packet.length} `), packet])];
  };
}

/** The timestamp of RFC 3164: `Jan  2 15:04:05` in local time. */
function localStamp(date: Date): string {
  const day = String(date.getDate()).padStart(2);
  return `${MONTHS[date.getMonth()]} ${day} ${date.toTimeString().slice(0, 8)}`;
}
