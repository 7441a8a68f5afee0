import protobuf from 'protobufjs/minimal.js';

/**
 * The few fields of BuildKit's control API that are read or changed here. Messages are edited field
 * by field: generated code would drop the fields of newer releases.
 */
const SOLVE_REQUEST = { legacyExporter: 3, legacyAttributes: 4, exporters: 13 };
const EXPORTER = { type: 1, attributes: 2 };
const SOLVE_RESPONSE = { exporterResponse: 1 };
const LIST_RESPONSE = { records: 1 };
const WORKER = { labels: 2 };
const USAGE = { size: 4, createdAt: 6, lastUsedAt: 7 };
const PRUNE_REQUEST = { all: 2, keepDuration: 3, keepBytes: 4 };
const MAP_ENTRY = { key: 1, value: 2 };
const [VARINT, LENGTH_DELIMITED] = [0, 2];

/** With this label, buildx takes the image store for one of indexes, and adds attestations. */
const SNAPSHOTTER_LABEL = 'org.mobyproject.buildkit.worker.snapshotter';

type Attributes = Readonly<Record<string, string>>;

export interface Exporter {
  readonly type: string;
  readonly attributes: Attributes;
}

interface Field {
  readonly number: number;
  /** With its tag. */
  readonly encoded: Buffer;
  /** The content of a length-delimited field, or the bytes of a varint. */
  readonly value: Buffer;
}

/** Replaces each exporter of a SolveRequest. */
export function mapExporters(request: Buffer, change: (exporter: Exporter) => Exporter): Buffer {
  const { exporters, legacyAttributes, legacyExporter } = SOLVE_REQUEST;
  const fields = readFields(request);
  const read = (from: Field[], type: number, attributes: number): Exporter => ({
    type: valuesOf(from, type).at(-1)?.toString() ?? '',
    attributes: readMap(from, attributes),
  });
  const listed = valuesOf(fields, exporters).map((exporter) =>
    read(readFields(exporter), EXPORTER.type, EXPORTER.attributes),
  );
  // Clients send the first exporter in the legacy fields too, and old clients only there.
  const legacy = read(fields, legacyExporter, legacyAttributes);
  const all = listed.length === 0 && legacy.type ? [legacy] : listed;
  const encoded = all.map(change).map(({ type, attributes }) => {
    const parts = [field(EXPORTER.type, type), ...mapField(EXPORTER.attributes, attributes)];
    return field(exporters, Buffer.concat(parts));
  });
  return Buffer.concat([
    ...without(fields, exporters, legacyAttributes, legacyExporter),
    ...encoded,
  ]);
}

/** Replaces what the exporters report in a SolveResponse. */
export async function mapExporterResponse(
  response: Buffer,
  change: (reported: Attributes) => Promise<Attributes>,
): Promise<Buffer> {
  const { exporterResponse } = SOLVE_RESPONSE;
  const fields = readFields(response);
  const changed = mapField(exporterResponse, await change(readMap(fields, exporterResponse)));
  return Buffer.concat([...without(fields, exporterResponse), ...changed]);
}

/** A ListWorkersResponse that makes buildx behave as with Docker's classic image store. */
export function asClassicWorkers(response: Buffer): Buffer {
  const fields = readFields(response);
  const workers = valuesOf(fields, LIST_RESPONSE.records).map((record) => {
    const worker = readFields(record);
    const { [SNAPSHOTTER_LABEL]: _, ...labels } = readMap(worker, WORKER.labels);
    const parts = [...without(worker, WORKER.labels), ...mapField(WORKER.labels, labels)];
    return field(LIST_RESPONSE.records, Buffer.concat(parts));
  });
  return Buffer.concat([...without(fields, LIST_RESPONSE.records), ...workers]);
}

/** A record of the build cache. Times are in ms since the epoch. */
export function readUsage(record: Buffer): { bytes: number; createdAt: number; usedAt: number } {
  const fields = readFields(record);
  const time = (number: number) => 1000 * integer(readFields(last(fields, number)), 1);
  const bytes = Math.max(0, integer(fields, USAGE.size));
  return { bytes, createdAt: time(USAGE.createdAt), usedAt: time(USAGE.lastUsedAt) };
}

/** The records of a DiskUsageResponse. */
export const readUsages = (response: Buffer): ReturnType<typeof readUsage>[] =>
  valuesOf(readFields(response), LIST_RESPONSE.records).map(readUsage);

/** A PruneRequest for all kinds of records. It spares those used within `keepMs`, or the latest `keepBytes`. */
export function pruneRequest({ keepBytes = 0, keepMs = 0 }): Buffer {
  const writer = protobuf.Writer.create();
  const write = (number: number, value: number) =>
    writer.uint32((number << 3) | VARINT).int64(Math.floor(value));
  write(PRUNE_REQUEST.all, 1);
  write(PRUNE_REQUEST.keepDuration, keepMs * 1e6);
  write(PRUNE_REQUEST.keepBytes, keepBytes);
  return Buffer.from(writer.finish());
}

/** The BytesMessage of a session stream. */
export const wrapBytes = (data: Buffer): Buffer => field(1, data);
export const unwrapBytes = (message: Buffer): Buffer => last(readFields(message), 1);

function readFields(message: Buffer): Field[] {
  const reader = protobuf.Reader.create(message);
  const fields: Field[] = [];
  while (reader.pos < reader.len) {
    const start = reader.pos;
    const tag = reader.uint32();
    const afterTag = reader.pos;
    const content = (tag & 7) === LENGTH_DELIMITED ? reader.bytes() : undefined;
    if (!content) reader.skipType(tag & 7);
    const value = message.subarray(content ? reader.pos - content.length : afterTag, reader.pos);
    fields.push({ number: tag >>> 3, encoded: message.subarray(start, reader.pos), value });
  }
  return fields;
}

function valuesOf(fields: readonly Field[], number: number): Buffer[] {
  return fields.filter((one) => one.number === number).map(({ value }) => value);
}

function last(fields: readonly Field[], number: number): Buffer {
  return valuesOf(fields, number).at(-1) ?? Buffer.alloc(0);
}

function integer(fields: readonly Field[], number: number): number {
  const value = last(fields, number);
  return value.length === 0 ? 0 : Number(protobuf.Reader.create(value).int64().toString());
}

function without(fields: readonly Field[], ...numbers: number[]): Buffer[] {
  return fields.filter(({ number }) => !numbers.includes(number)).map(({ encoded }) => encoded);
}

function readMap(fields: readonly Field[], number: number): Attributes {
  const entries = valuesOf(fields, number).map(readFields);
  return Object.fromEntries(
    entries.map((entry) => [`${last(entry, MAP_ENTRY.key)}`, `${last(entry, MAP_ENTRY.value)}`]),
  );
}

function mapField(number: number, map: Attributes): Buffer[] {
  return Object.entries(map).map(([key, value]) =>
    field(number, Buffer.concat([field(MAP_ENTRY.key, key), field(MAP_ENTRY.value, value)])),
  );
}

function field(number: number, value: Buffer | string): Buffer {
  const writer = protobuf.Writer.create().uint32((number << 3) | LENGTH_DELIMITED);
  return Buffer.from(writer.bytes(Buffer.from(value)).finish());
}
