import { invalid } from '../../base/errors.ts';
import { parseDurationNs } from '../../formats/duration.ts';
import { isPort } from '../../net/port.ts';
import type { OptionReader } from './option-reader.ts';

export interface TlsSettings {
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly skipVerify?: boolean;
}

export interface HostAddress {
  readonly transport: 'udp' | 'tcp' | 'tls';
  readonly host: string;
  readonly port: number;
}

export type CollectorAddress =
  | HostAddress
  | { readonly transport: 'unix' | 'unixgram'; readonly path: string };

interface Connecting {
  readonly address: CollectorAddress;
  readonly tls?: TlsSettings;
  /** Replaces the exponential backoff between attempts. */
  readonly retryMs?: number | undefined;
}

export interface SyslogSettings extends Connecting {
  readonly driver: 'syslog';
  readonly facility: number;
  readonly format: (typeof SYSLOG_FORMATS)[number] | undefined;
}

export interface FluentdSettings extends Connecting {
  readonly driver: 'fluentd';
  readonly requestAck: boolean;
  readonly subSecond: boolean;
}

export interface GelfSettings extends Connecting {
  readonly driver: 'gelf';
  readonly compression: 'gzip' | 'zlib' | 'none';
  readonly level: number;
}

export type CollectorSettings =
  | SyslogSettings
  | FluentdSettings
  | GelfSettings
  | (Connecting & { readonly driver: 'journald' });

/** The drivers that send logs to a collector. Each throws SWM_INVALID_ARGUMENT for a bad option. */
export const COLLECTOR_DRIVERS: ReadonlyMap<string, (options: OptionReader) => CollectorSettings> =
  new Map<string, (options: OptionReader) => CollectorSettings>([
    ['fluentd', fluentd],
    ['gelf', gelf],
    ['journald', () => ({ driver: 'journald', address: JOURNAL })],
    ['syslog', syslog],
  ]);

const JOURNAL: CollectorAddress = { transport: 'unixgram', path: '/run/systemd/journal/socket' };
const SYSLOG_FORMATS = ['rfc3164', 'rfc5424', 'rfc5424micro'] as const;
/** By facility code; 12 to 15 have no name. */
const FACILITIES = [
  ...'kern user mail daemon auth syslog lpr news uucp cron authpriv ftp 12 13 14 15'.split(' '),
  ...Array.from({ length: 8 }, (_, index) => `local${index}`),
];
const TLS_KEYS = ['ca-cert', 'cert', 'key', 'skip-verify'].map((name) => `syslog-tls-${name}`);
/** The size of `sun_path`, without its terminator. */
const SOCKET_PATH_BYTES_MAX = 107;
const ALWAYS_RETRIES = 'delivery is retried for as long as the container exists';

function syslog(options: OptionReader): SyslogSettings {
  const expected = 'udp://, tcp:// or tcp+tls://HOST[:PORT], or unix:// or unixgram:///PATH';
  const schemes = { udp: 'udp', tcp: 'tcp', 'tcp+tls': 'tls', unix: 'unix', unixgram: 'unixgram' };
  const local: CollectorAddress = { transport: 'unixgram', path: '/dev/log' };
  const address =
    options.parsed('syslog-address', expected, (text) =>
      text === '' ? local : parseAddress(text, schemes, 514),
    ) ?? local;
  const facility = options.parsed(
    'syslog-facility',
    'a name such as daemon or local0, or a number from 0 to 23',
    (text) => {
      const code = /^\d+$/.test(text) ? Number(text) : FACILITIES.indexOf(text || 'daemon');
      return code in FACILITIES ? code : undefined;
    },
  );
  if (address.transport !== 'tls') {
    for (const key of TLS_KEYS) options.ignore(key, 'syslog-address is not tcp+tls://');
  }
  return {
    driver: 'syslog',
    address,
    tls: syslogTls(options),
    facility: facility ?? FACILITIES.indexOf('daemon'),
    format: options.oneOf('syslog-format', SYSLOG_FORMATS),
  };
}

function syslogTls(options: OptionReader): TlsSettings {
  const file = (key: string) =>
    options.text(key)
      ? options.parsed(key, 'an absolute path', (text) => (text[0] === '/' ? text : undefined))
      : undefined;
  const certFile = file('syslog-tls-cert');
  const keyFile = file('syslog-tls-key');
  if (!certFile !== !keyFile) {
    const message = 'the log options syslog-tls-cert and syslog-tls-key require each other';
    throw invalid(message);
  }
  const skip = 'syslog-tls-skip-verify';
  const skipVerify = options.text(skip) === '' || (options.boolean(skip) ?? false);
  return { caFile: file('syslog-tls-ca-cert'), certFile, keyFile, skipVerify };
}

function fluentd(options: OptionReader): FluentdSettings {
  const local: CollectorAddress = { transport: 'tcp', host: '127.0.0.1', port: 24224 };
  const expected = '[tcp://]HOST[:PORT], tls://HOST[:PORT] or unix:///PATH';
  const address = options.parsed('fluentd-address', expected, (text) => {
    const url = text.includes('://') ? text : `tcp://${text}`;
    const withHost = url.replace(/^(tcp|tls):\/\/(?=:|$)/, `$1://${local.host}`);
    return parseAddress(withHost, { tcp: 'tcp', tls: 'tls', unix: 'unix' }, local.port);
  });
  for (const key of ['fluentd-async', 'fluentd-async-connect']) {
    if (options.boolean(key) === false) options.ignore(key, 'delivery is always asynchronous');
  }
  options.size('fluentd-buffer-limit');
  options.ignore('fluentd-buffer-limit', 'lines wait on disk, within cache-max-size');
  options.integer('fluentd-max-retries', 0);
  options.ignore('fluentd-max-retries', ALWAYS_RETRIES);
  for (const key of ['async-reconnect-interval', 'write-timeout', 'read-timeout']) {
    durationMs(options, `fluentd-${key}`);
    options.ignore(`fluentd-${key}`, 'a connection is kept until it fails');
  }
  return {
    driver: 'fluentd',
    address: address ?? local,
    retryMs: durationMs(options, 'fluentd-retry-wait'),
    requestAck: options.boolean('fluentd-request-ack') ?? false,
    subSecond: options.boolean('fluentd-sub-second-precision') ?? false,
  };
}

function gelf(options: OptionReader): GelfSettings {
  const address = options.parsed('gelf-address', 'udp://HOST:PORT or tcp://HOST:PORT', (text) =>
    parseAddress(text, { udp: 'udp', tcp: 'tcp' }),
  );
  if (!address) {
    throw invalid(
      'gelf-address is a required parameter',
      'Add --log-opt gelf-address=udp://HOST:12201.',
    );
  }
  const isUdp = address.transport === 'udp';
  const misplaced = (
    isUdp
      ? ['gelf-tcp-max-reconnect', 'gelf-tcp-reconnect-delay']
      : ['gelf-compression-type', 'gelf-compression-level']
  ).find((key) => options.text(key) !== undefined);
  if (misplaced) {
    const message = `the log option ${misplaced} is only valid for ${isUdp ? 'TCP' : 'UDP'}`;
    throw invalid(message);
  }
  options.integer('gelf-tcp-max-reconnect', 0);
  options.ignore('gelf-tcp-max-reconnect', ALWAYS_RETRIES);
  const delay = options.integer('gelf-tcp-reconnect-delay', 0);
  return {
    driver: 'gelf',
    address,
    retryMs: delay && delay * 1000,
    compression: options.oneOf('gelf-compression-type', ['gzip', 'zlib', 'none']) ?? 'gzip',
    level: options.integer('gelf-compression-level', -1, 9) ?? 1,
  };
}

function durationMs(options: OptionReader, key: string): number | undefined {
  const ns = options.parsed(key, 'a duration such as 500ms or 2s', (text) =>
    text === '0' ? 0 : parseDurationNs(text),
  );
  return ns && ns / 1e6;
}

/** `transports` is by URL scheme. Without `defaultPort` the port is required. */
function parseAddress(
  text: string,
  transports: Readonly<Record<string, string>>,
  defaultPort?: number,
): CollectorAddress | undefined {
  const [, scheme = '', rest = ''] = /^([a-z+]+):\/\/(.*)$/i.exec(text) ?? [];
  const transport = transports[scheme.toLowerCase()];
  if (transport === 'unix' || transport === 'unixgram') {
    const isPath = /^\/[^\0]+$/.test(rest) && Buffer.byteLength(rest) <= SOCKET_PATH_BYTES_MAX;
    return isPath ? { transport, path: rest } : undefined;
  }
  if (transport !== 'udp' && transport !== 'tcp' && transport !== 'tls') return undefined;
  const [, ipv6, name, digits] =
    /^(?:\[([\da-f:.]{2,45})\]|([\w.-]{1,253}))(?::(\d+))?\/?$/i.exec(rest) ?? [];
  const host = ipv6 ?? name;
  const port = Number(digits ?? defaultPort);
  return host && isPort(port) ? { transport, host, port } : undefined;
}

export function addressText(address: CollectorAddress): string {
  if ('path' in address) return address.path;
  const { host, port, transport } = address;
  return `${transport}://${host.includes(':') ? `[${host}]` : host}:${port}`;
}
