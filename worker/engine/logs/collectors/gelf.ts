import { deflateSync, gzipSync } from 'node:zlib';
import type { Random } from '../../../../common/base/random.ts';
import type { GelfSettings } from '../../../../common/docker/logs/collector-options.ts';
import { type MessageEncoder, type Sender, severityOf } from './message.ts';

const DATAGRAM_BYTES = 1420;
const CHUNK_MAGIC = Buffer.of(0x1e, 0x0f);
const CHUNK_HEADER_BYTES = 12;
const CHUNKS_MAX = 128;

/** GELF 1.1: null-terminated over TCP, compressed and chunked over UDP. */
export function gelfEncoder(
  settings: GelfSettings,
  sender: Sender,
  random: Random,
): MessageEncoder {
  const { address, compression, level } = settings;
  const extra = Object.entries(sender.extra).map(([key, value]) => [
    key.replace(/^_?/, '_'),
    value,
  ]);
  const shared = {
    _container_id: sender.id,
    _container_name: sender.name,
    _image_id: sender.imageId,
    _image_name: sender.imageName,
    _command: sender.command.join(' '),
    _tag: sender.tag,
    _created: new Date(sender.createdAt).toISOString(),
    ...Object.fromEntries(extra),
  };
  const compress = { gzip: gzipSync, zlib: deflateSync, none: undefined }[compression];
  return (message) => {
    if (message.text.length === 0) return [];
    const json = JSON.stringify({
      version: '1.1',
      host: sender.hostname,
      short_message: message.text.toString(),
      timestamp: Date.parse(message.time) / 1000,
      level: severityOf(message),
      ...shared,
    });
    if (address.transport === 'tcp') return [Buffer.from(`${json}\0`)];
    return chunked(compress ? compress(json, { level }) : Buffer.from(json), random);
  };
}

function chunked(payload: Buffer, random: Random): Buffer[] | undefined {
  if (payload.length <= DATAGRAM_BYTES) return [payload];
  const size = DATAGRAM_BYTES - CHUNK_HEADER_BYTES;
  const count = Math.ceil(payload.length / size);
  if (count > CHUNKS_MAX) return undefined;
  const id = random.bytes(8);
  return Array.from({ length: count }, (_, index) => {
    const piece = payload.subarray(index * size, (index + 1) * size);
    return Buffer.concat([CHUNK_MAGIC, id, Buffer.of(index, count), piece]);
  });
}
