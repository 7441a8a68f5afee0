import { readFile, rename, writeFile } from 'node:fs/promises';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { ignoreMissing } from '../../common/base/system-errors.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';
import { EntrySettings, VirtualHost } from '../../proto/gen/swarm/routes.ts';
import { StateFile } from '../base/state-file.ts';
import { type ProxyDirectory, TABLE_FILE } from './directory.ts';
import type { RouteTable } from './types.ts';

/** What the next daemon needs to adopt a worker. */
export interface WorkerRecord {
  readonly reloadKey: string;
  /** The inode of its network namespace. */
  readonly namespace: number;
  /** HTTP, then HTTPS. */
  readonly listeners: readonly { readonly port: number; readonly inode: number }[];
  /** The digests of the loaded certificates, by host. */
  readonly certificates: Readonly<Record<string, string>>;
}

const WORKER_FORMAT = new StoredFormat<WorkerRecord>({
  shape: is.object({
    reloadKey: is.string,
    namespace: is.number,
    listeners: is.listOf(is.object({ port: is.number, inode: is.number })),
    certificates: is.mapOf(is.string),
  }),
});

export function workerFile(directory: ProxyDirectory, id: string): StateFile<WorkerRecord> {
  return new StateFile(directory.workerFile(id, 'json'), WORKER_FORMAT);
}

const LENGTH_BYTES = 4;

/** Writes the settings and then each host, as length-prefixed protobuf messages. */
export async function saveTable(
  pacing: Pacing,
  directory: ProxyDirectory,
  table: RouteTable,
): Promise<void> {
  const slices = new TimeSlices(pacing, 'save the route table');
  const chunks = framed(EntrySettings.encode(table.settings).finish());
  for (const host of table.hosts.values()) {
    chunks.push(...framed(VirtualHost.encode(host).finish()));
    if (slices.isUsedUp) await slices.next();
  }
  const path = directory.path(TABLE_FILE);
  await writeFile(`${path}.new`, Buffer.concat(chunks), { mode: 0o600 });
  await rename(`${path}.new`, path);
}

export async function loadTable(
  pacing: Pacing,
  directory: ProxyDirectory,
): Promise<RouteTable | undefined> {
  const data = await readFile(directory.path(TABLE_FILE)).catch(ignoreMissing);
  const [settings, ...messages] = data ? frames(data) : [];
  if (!settings) return undefined;
  const slices = new TimeSlices(pacing, 'load the route table');
  const hosts = new Map<string, VirtualHost>();
  for (const message of messages) {
    const host = VirtualHost.decode(message);
    hosts.set(host.host, host);
    if (slices.isUsedUp) await slices.next();
  }
  return { settings: EntrySettings.decode(settings), hosts };
}

function framed(message: Uint8Array): Uint8Array[] {
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(message.length);
  return [length, message];
}

function* frames(data: Buffer): Generator<Buffer> {
  for (let end = 0; end < data.length; ) {
    const start = end + LENGTH_BYTES;
    end = start + data.readUInt32BE(end);
    yield data.subarray(start, end);
  }
}
